-- Makes wrk send a fixed number of requests, where it only knows durations. load.ts sets the variables.
local ffi = require("ffi")
ffi.cdef("int getpid(void); int kill(int pid, int signal);")
local sigint = 2
local neverMs = 3600000

local requests = tonumber(os.getenv("SLICE_REQUESTS"))
local connections = tonumber(os.getenv("SLICE_CONNECTIONS"))
-- The script continues its keys and values from here.
sentBefore = tonumber(os.getenv("SLICE_SENT_BEFORE"))
if os.getenv("SLICE_SCRIPT") then dofile(os.getenv("SLICE_SCRIPT")) end

-- wrk calls this before each request. Once every connection has been held back, all responses have arrived.
local calls = 0
delay = function()
  calls = calls + 1
  if calls == requests + connections then
    wrk.thread:stop()
    ffi.C.kill(ffi.C.getpid(), sigint)
  end
  return calls <= requests and 0 or neverMs
end
