/** gRPC libraries hide these headers from their rules. For some, they reject the listener and would keep the old rules. */
export const isHiddenByGrpc = (header: string): boolean => /^grpc-|^:scheme$|-bin$/i.test(header)
