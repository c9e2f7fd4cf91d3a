-- Each key is new, so each denial replaces a row.
local count = 0
request = function()
  count = count + 1
  return wrk.format("GET", "/v1/kv/denied/" .. count)
end
