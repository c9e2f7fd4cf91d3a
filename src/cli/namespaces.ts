/** What commands do about the namespace that they are in; see docs/namespaces.md. */
import { locate } from '../../sdk/src/transport/request.ts'
import { splitAddress } from '../../sdk/src/transport/namespace.ts'
import { defaultNamespace, withNamespacePrefix } from '../domain/namespace.ts'
import { exactText } from '../formats/exact-json.ts'
import { printable } from '../formats/printable.ts'
import { observing, type AgentApi, type CallOptions } from './agent-api.ts'
import { CliError, TransientCliError } from './cli-error.ts'
import type { CliEnvironment } from './environment.ts'

const probeMsMax = 5_000

/** For the end of a message. Empty in `default`. */
export const inNamespace = ({ namespace }: AgentApi): string =>
  namespace ? ` in namespace ${namespace}` : ''

/** For a command line that we print. It may be run on a host with another default. */
export function namespaceFlags(api: AgentApi): string[] {
  const name = api.namedNamespace ?? api.namespace
  return name ? [`-namespace=${name}`] : []
}

/**
 * For commands that change many keys, once they have read some. The line that empties dev on one host would
 * empty prod on the next, and nothing in it shows the difference.
 */
export function expectNamedNamespace({ namespace, namedNamespace, isPortFixed }: AgentApi): void {
  if (namespace === undefined || namedNamespace !== undefined) return
  const [chooser, other] = isPortFixed
    ? ['this port', 'use another port']
    : ["the agent's default_namespace", 'name another']
  throw new CliError(
    `Error! Only ${chooser} chose "${namespace}", and this command changes many keys; confirm it with -namespace=${namespace}, or ${other}. Nothing was written.`,
  )
}

/** The same for a command that reads nothing. Asks for a key that it will change, which its token may read. */
export async function expectNamedNamespaceFor(api: AgentApi, key: string): Promise<void> {
  if (api.namedNamespace !== undefined) return
  const call = { path: { key }, query: key === '' ? { keys: true, separator: '/' } : {}, ...observing }
  await api.send('GET /v1/kv/{key}', call).catch((error: unknown) => {
    // A refusal names the namespace too, but an overloaded agent or a proxy may not.
    if (error instanceof TransientCliError || !(error instanceof CliError)) throw error
  })
  expectNamedNamespace(api)
}

/** For an entry of an export. Consul Enterprise would write it to the namespace that the file names. */
export function expectOwnNamespace(api: AgentApi, key: string, inFile: unknown): void {
  const target = api.namespace ?? defaultNamespace
  if (!inFile || inFile === target) return
  throw new CliError(
    printable(
      `Error! The key ${key} names the namespace ${exactText(inFile)}, but the target is "${target}"; pass that with -namespace, or remove "namespace" from the file. Nothing was written.`,
    ),
  )
}

const probeCall = (): CallOptions => ({
  signal: AbortSignal.timeout(probeMsMax),
  ...observing,
})

/** Needs neither servers nor a permission. If the agent fails, the command's own requests report that. */
async function reachesDefault(api: AgentApi): Promise<boolean> {
  try {
    if (api.namedNamespace === undefined) await api.send('GET /v1/agent/checks', probeCall())
  } catch (error) {
    if (error instanceof CliError && error.errorCode === 'namespace.required') return false
  }
  return api.namespace === undefined
}

const listenerRemedy = 'give default a port in namespace_listeners, and pass that with -http-addr'

/** Does not switch by itself, because a command on a host of dev would then reach production. */
export async function expectDefaultNamespace(api: AgentApi, feature: string): Promise<void> {
  if (await reachesDefault(api)) return
  const remedy = api.isPortFixed ? listenerRemedy : 'pass -namespace=default'
  throw new CliError(
    `Error: ${feature} works only in the namespace default, but ${whyElsewhere(api)}; to use it there, ${remedy}`,
  )
}

function whyElsewhere({ namespace, namedNamespace, isPortFixed }: AgentApi): string {
  if (namespace === undefined) return 'this port needs a name, because of strict_namespaces'
  const name = JSON.stringify(namespace)
  if (namedNamespace) return `this command is in ${name}`
  return isPortFixed ? `this port serves only ${name}` : `the agent's default_namespace is ${name}`
}

/** For work on behalf of the whole cluster. Names `default` only if needed, since Consul logs that as an error. */
export async function inDefaultNamespace(api: AgentApi): Promise<AgentApi> {
  return (await reachesDefault(api)) ? api : api.withNamespace(defaultNamespace)
}

/**
 * The same for a command that keeps writing, which names `default` at every agent that has namespaces. If it waited
 * until the agent restarts with another default, its next session or registration would already be in that one.
 */
export async function pinnedToDefault(api: AgentApi): Promise<AgentApi> {
  if (api.namedNamespace !== undefined) return api.withNamespace(defaultNamespace)
  const version = locate('GET /v1/agent/version')
  return api
    .sendTo({ ...version, path: withNamespacePrefix(defaultNamespace, version.path), ...probeCall() })
    .then(
      () => api.withNamespace(defaultNamespace),
      () => inDefaultNamespace(api),
    )
}

/**
 * For a command that keeps running in `default`. `notServed` is aborted with a `CliError` once the port serves only
 * another namespace. The command must then end, or it would look healthy while it misses all intentions or backups.
 */
export function stayInDefault(asGiven: AgentApi): {
  readonly api: AgentApi
  readonly notServed: AbortSignal
} {
  const notServed = new AbortController()
  const sentence = `Error: this command needs the namespace default, but ${asGiven.address} serves only another; ${listenerRemedy}`
  return {
    api: asGiven.keepingDefault(() => notServed.abort(new CliError(sentence))),
    notServed: notServed.signal,
  }
}

/** The variables for a program that the command starts. The agent's default must not become an explicit choice. */
export function namespaceVariables(
  { namedNamespace: name }: AgentApi,
  { environment }: Pick<CliEnvironment, 'environment'>,
): Record<string, string> {
  if (name === undefined) return {}
  const variables: Record<string, string> = { CONSUL_NAMESPACE: name }
  // A prefix that the flag has replaced would contradict the variable.
  for (const variable of ['CONSUL_HTTP_ADDR', 'PROCONSUL_HTTP_ADDR']) {
    const { base, namespace } = splitAddress(environment[variable] ?? '')
    if (namespace && namespace !== name) variables[variable] = `${base}/ns/${name}`
  }
  return variables
}

/** Otherwise an operator reboots a drained host that still serves the other namespaces. */
export function warnOfPartialNode({ namespace }: AgentApi, cli: CliEnvironment): void {
  if (namespace === undefined) return
  cli.printError(
    `Warning: this covers the node only in namespace ${namespace}; for an agent's whole host, pass -namespace=default`,
  )
}
