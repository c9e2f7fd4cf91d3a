-- Writes values of 128 bytes to 10 000 keys. They begin with the time, because writing the same value again changes nothing.
local body = os.time() .. string.rep("x", 110)
local count = sentBefore or 0

request = function()
  count = count + 1
  return wrk.format("PUT", "/v1/kv/bench/" .. (count % 10000), nil, body .. string.format("%08d", count % 100000000))
end
