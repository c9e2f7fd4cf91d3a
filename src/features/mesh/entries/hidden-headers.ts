/** gRPC libraries hide these headers from access rules. Some of them make a library reject the listener and keep its old rules. */
export const isHiddenByGrpc = (header: string): boolean => /^grpc-|^:scheme$|-bin$/i.test(header)
