-- A client agent would answer identical reads with one request to a server.
local count = sentBefore or 0
request = function()
  count = count + 1
  return wrk.format("GET", "/v1/kv/read?n=" .. count)
end
