-- Passes the TTL check of the cluster service that heap.ts registers.
request = function()
  return wrk.format("PUT", "/v1/agent/check/pass/service:beating")
end
