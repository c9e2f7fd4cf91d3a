-- Every request opens a new connection.
wrk.headers["Connection"] = "close"
