-- Like register.lua, with what agents and service managers usually send: tags, and a check whose output changes.
local count = sentBefore or 0
local body = '{"Node":"bench-%d","Address":"10.0.0.1","SkipNodeUpdate":true,'
  .. '"Service":{"ID":"c-%d","Service":"checked","Tags":["v1","http"],"Port":8080},'
  .. '"Check":{"CheckID":"service:c-%d","Name":"alive","Status":"passing","ServiceID":"c-%d","Output":"200 OK, %d, ' .. os.time() .. '"}}'

request = function()
  count = count + 1
  local node = count % 1000
  return wrk.format("PUT", "/v1/catalog/register", nil, string.format(body, node, node, node, node, count))
end
