-- As transaction.lua, in the base64 and JSON of etcd's gateway.
local operation = '{"request_put":{"key":"dHhu%04d","value":"' .. string.rep("eHh4", 42) .. 'eHg="}}'
local count = 50 * (sentBefore or 0)

request = function()
  local operations = {}
  for at = 1, 50 do
    count = count + 1
    operations[at] = string.format(operation, count % 10000)
  end
  return wrk.format("POST", "/v3/kv/txn", nil, '{"success":[' .. table.concat(operations, ",") .. "]}")
end
