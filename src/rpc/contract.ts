import protobuf from 'protobufjs'

/** Takes the path of a `.proto` file. A packaged build replaces that path with the parsed definition. */
export const loadContract = (contract: string | protobuf.INamespace): protobuf.Root =>
  typeof contract === 'string' ? protobuf.loadSync(contract) : protobuf.Root.fromJSON(contract)
