-- As put.lua: values of 128 bytes to 10 000 keys, in the base64 and JSON of etcd's gateway.
local body = '{"key":"%s","value":"' .. string.rep("eHh4", 42) .. 'eHg="}'
local alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
local count = sentBefore or 0

request = function()
  count = count + 1
  local number = count % 10000
  local key = "a2V5"
  for _ = 1, 4 do
    local digit = number % 64
    key = key .. string.sub(alphabet, digit + 1, digit + 1)
    number = (number - digit) / 64
  end
  return wrk.format("POST", "/v3/kv/put", nil, string.format(body, key))
end
