-- Claims a share. Keys: the envelope, the receiver. Returns the receiver's share, or 0 if the envelope is empty.
local state = redis.call('HMGET', KEYS[1], KEYS[2], 'shares', 'left')
if state[1] or state[2] == '0' then
    return state[1] or 0
end
local shares, left = tonumber(state[2]), tonumber(state[3])
local amount = shares == 1 and left or math.random(math.floor(2 * left / shares) - 1)
redis.call('HSET', KEYS[1], KEYS[2], amount, 'shares', shares - 1, 'left', left - amount)
redis.call('INCRBY', KEYS[2], amount)
return amount
