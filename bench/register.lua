-- Registers nodes through the catalog, each with one service; every request changes something.
-- The ports depend on the time, so that a run does not repeat what the last one has left.
local began = os.time()
local count = sentBefore or 0
local body = '{"Node":"bench-%d","Address":"10.0.0.1","Service":{"ID":"s-%d","Service":"registered","Port":%d}}'

request = function()
  count = count + 1
  return wrk.format("PUT", "/v1/catalog/register", nil, string.format(body, count % 1000, count % 1000, 1 + (began + count) % 60000))
end
