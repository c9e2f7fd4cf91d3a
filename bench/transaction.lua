-- Like put.lua, with 50 keys in each request. The time and the count are digits, which are valid base64.
local operation = '{"KV":{"Verb":"set","Key":"txn/%d","Value":"' .. os.time() .. "%010d" .. string.rep("eHh4", 37) .. 'eHg="}}'
local count = 50 * (sentBefore or 0)

request = function()
  local operations = {}
  for at = 1, 50 do
    count = count + 1
    operations[at] = string.format(operation, count % 10000, count)
  end
  return wrk.format("PUT", "/v1/txn", nil, "[" .. table.concat(operations, ",") .. "]")
end
