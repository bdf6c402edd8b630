-- The least that makes a checkout. A charge's row is also the record of its payment and its fee, and holds the money in between.
-- Its only index is the order number, which rises. Part of each page is left free, so that its two updates touch no index.
CREATE TABLE charges (
    number bigint, amount bigint NOT NULL, fee bigint, merchant int, payer int,
    state "char" NOT NULL DEFAULT 'u', -- unpaid, paid or settled
    PRIMARY KEY (number, merchant)
) WITH (fillfactor = 70);

-- Each client has a fee account of its own. With a single one, every settlement would wait for the sync of the one before.
CREATE TABLE fees (id int PRIMARY KEY, posted bigint NOT NULL) WITH (fillfactor = 10);
INSERT INTO fees SELECT id, 0 FROM generate_series(0, 299) id;

-- 0.6%, rounded half up. The planner inlines it.
CREATE FUNCTION fee_of(amount bigint) RETURNS bigint LANGUAGE sql IMMUTABLE RETURN (amount * 6 + 500) / 1000;

CREATE FUNCTION pay(n bigint, m int, p int, a bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    UPDATE charges SET state = 'p', payer = p WHERE number = n AND merchant = m AND state = 'u' AND amount = a;
    IF FOUND THEN
        UPDATE accounts SET posted = posted - a WHERE id = p;
    END IF;
END $$;

CREATE FUNCTION settle(n bigint, m int, fee_account int) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    a bigint;
    f bigint;
BEGIN
    UPDATE charges SET state = 's', fee = fee_of(amount) WHERE number = n AND merchant = m AND state = 'p' RETURNING amount, fee INTO a, f;
    IF FOUND THEN
        UPDATE fees SET posted = posted + f WHERE id = fee_account;
        UPDATE accounts SET posted = posted + a - f WHERE id = m;
    END IF;
END $$;

-- Empty after a correct run.
CREATE VIEW wrong (what) AS
SELECT 'a charge that is not settled' WHERE EXISTS (SELECT FROM charges WHERE state <> 's')
UNION ALL
SELECT 'wrong fees' WHERE (SELECT sum(posted) FROM fees) <> (SELECT sum(fee_of(amount)) FROM charges)
UNION ALL
SELECT 'a wrong balance' WHERE EXISTS (
    SELECT FROM (
        SELECT id, 1000000000000 - posted AS change FROM accounts
        UNION ALL SELECT payer, -amount FROM charges
        UNION ALL SELECT merchant, amount - fee FROM charges
    ) AS changes GROUP BY id HAVING sum(change) <> 0
);
