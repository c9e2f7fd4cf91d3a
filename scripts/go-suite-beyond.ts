/** Tests of Consul's Go client that need missing features, by the reason. All others must pass. */
const words = (text: string): string[] => text.trim().split(/\s+/)

export const beyond: Readonly<Record<string, readonly string[]>> = {
  'defaults have a `Destination`': words('TestAPI_ConfigEntries'),
  'virtual IPs cannot be assigned by hand': words('TestAPI_Internal_AssignServiceVirtualIP'),
  'resolvers have a `Peer`': words('TestAPI_ConfigEntry_DiscoveryChain'),
  'proxies do not verify JWTs': words('TestAPI_ConfigEntries_JWTProvider'),
  'the API for resources below `/api/` is absent': words('TestAPI_RawV2ExportedServices'),
  'tokens name `ports.peering`, not `ports.grpc_tls`': words(
    'TestAPI_Peering_GenerateToken_ExternalAddresses',
  ),
  'namespaces have no default policies or roles': words('TestAPI_Namespaces'),
  'there are no profiles of a program in Go': words(`
    TestAPI_DebugGoroutine TestAPI_DebugHeap TestAPI_DebugProfile TestAPI_DebugTrace`),
  'it wants the hash of a structure in Go': words('TestAPI_AgentService'),
  'gauges name the host only where others receive them': words('TestAPI_AgentMetrics'),
}
