-- Sends an envelope. Keys: the envelope, the sender, the idempotency key. Arguments: the amount, the number of shares.
local earlier = redis.call('GET', KEYS[3])
if earlier then
    return earlier
end
if tonumber(redis.call('GET', KEYS[2])) < tonumber(ARGV[1]) then
    return redis.error_reply('INSUFFICIENT')
end
redis.call('DECRBY', KEYS[2], ARGV[1])
redis.call('HSET', KEYS[1], 'left', ARGV[1], 'shares', ARGV[2])
redis.call('SET', KEYS[3], KEYS[1])
return KEYS[1]
