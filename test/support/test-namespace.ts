/** `TEST_NAMESPACE=dev` runs existing tests inside that namespace, which must behave like a cluster of its own. */
export const testNamespace = process.env['TEST_NAMESPACE'] || undefined

/** `TEST_PEERING=1` gives the cluster of each simulated run two peers. */
export const testPeering = Boolean(process.env['TEST_PEERING'])

/** `TEST_BUSY_SERVERS=1` makes simulated servers lengthen the interval of their confirmations. */
export const testBusyServers = Boolean(process.env['TEST_BUSY_SERVERS'])

/** `TEST_LARGE_POOLS=1` makes simulated agents behave as they do in pools of thousands. */
export const testLargePools = Boolean(process.env['TEST_LARGE_POOLS'])

/** For a command that repeats a run. */
export const environmentPrefix =
  (testNamespace ? `TEST_NAMESPACE=${testNamespace} ` : '') +
  (testPeering ? 'TEST_PEERING=1 ' : '') +
  (testBusyServers ? 'TEST_BUSY_SERVERS=1 ' : '') +
  (testLargePools ? 'TEST_LARGE_POOLS=1 ' : '')

/** The rules of a policy, for that namespace alone. Undefined means `default`. */
export const rulesIn = (namespace: string | undefined, rules: string): string =>
  namespace ? `namespace "${namespace}" {\n${rules}\n}` : rules
