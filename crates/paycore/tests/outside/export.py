"""Runs the manual's DuckDB recipe on ./books, and checks the manual's schema and that the tables agree."""

import re
from pathlib import Path

import duckdb

page = (Path(__file__).resolve().parents[4] / "docs/export.md").read_text(encoding="utf-8")
exec(page.split("```python\n")[1].split("```")[0], {})  # noqa: S102 (the recipe is what is tested)

columns = re.findall(r"^\| `(\w+)` \| `(.+?)` \| (.+?) \|", page, re.MULTILINE)
for table in ("postings", "transfers", "balances"):
    duckdb.sql(f"CREATE VIEW {table} AS FROM 'books/{table}/*/*.parquet'")
    found = [row[:2] for row in duckdb.sql(f"DESCRIBE {table}").fetchall()]
    assert found == [(name, kind) for name, kind, tables in columns if table in tables] + [("day", "DATE")], found

SUMS = "SELECT account, sum(amount) FROM postings GROUP BY account"
for faults in (
    "SELECT posting_id FROM postings GROUP BY posting_id HAVING count(*) > 1",
    "SELECT posting_id FROM postings WHERE amount * 100 != amount_minor OR balance * 100 != balance_minor OR day != booking_date",
    f"{SUMS} EXCEPT SELECT account, arg_max(balance, day) FROM balances GROUP BY account",
    f"{SUMS} EXCEPT SELECT account, sum(credits_minor - debits_minor) * 0.01 FROM balances GROUP BY account",
    f"""{SUMS} EXCEPT SELECT payee, sum(amount)
        FROM (SELECT payee, amount FROM transfers UNION ALL SELECT payer, -amount FROM transfers) GROUP BY payee""",
):
    assert not duckdb.sql(faults).fetchall(), faults
print(duckdb.sql("SELECT kind, metadata->>'batch', count(*) FROM postings GROUP BY ALL ORDER BY ALL").fetchall())
