/**
 * The TLS files of a terminating gateway. Envoy reloads files only if a secret names them. The agent sends only their paths: these come
 * from a config entry, whose author must not be able to read the agent's files.
 */
import type { GatewayService } from '../catalog/gateway-service.ts'
import { resource } from './json.ts'
import { memoized, memoizedList } from './memo.ts'
import type { EnvoyJson, Resource } from './resource.ts'

/**
 * The CA, and the client certificate if there is one. The names contain the paths, so that no cluster keeps an old file if Envoy cannot
 * read the new one.
 */
export const fileSecretsOf = memoized(
  ({ caFile, certFile, keyFile }: GatewayService): readonly Resource[] => {
    if (caFile === '') return []
    const trust = fileSecret('validation_context', { trusted_ca: caFile })
    if (certFile === '') return [trust]
    return [trust, fileSecret('tls_certificate', { certificate_chain: certFile, private_key: keyFile })]
  },
)

/** Each secret takes an inotify instance. Linux gives a user 128 by default, and Envoy crashes when none is left. */
const fileSecretsMax = 32

/** The links whose files Envoy reloads. Those with a client certificate come first, because it expires sooner than a CA. */
export function reloadedLinks(services: readonly { readonly link: GatewayService }[]): Set<GatewayService> {
  const links = services.map(({ link }) => link)
  const reloaded = new Set<GatewayService>()
  const names = new Set<string>()
  for (const link of links.toSorted((a, b) => fileSecretsOf(b).length - fileSecretsOf(a).length)) {
    const added = fileSecretsOf(link).filter(({ name }) => !names.has(name))
    if (names.size + added.length > fileSecretsMax) continue
    for (const { name } of added) names.add(name)
    reloaded.add(link)
  }
  return reloaded
}

/** Services with the same files share a secret. */
export function fileSecrets(links: readonly GatewayService[]): Resource[] {
  const uses = links.flatMap((link) =>
    fileSecretsOf(link).map((secret) => ({ secret, service: link.service })),
  )
  return [...Map.groupBy(uses, ({ secret }) => secret.name).values()].flatMap((all) =>
    all[0]
      ? usedBy(
          all[0].secret,
          undefined,
          all.map(({ service }) => service),
        )
      : [],
  )
}

const usedBy = memoizedList((secret: Resource, _: undefined, services: readonly string[]): Resource => ({
  ...secret,
  fallback: { kind: 'reread', services },
}))

/** With its last separator. The path is of Envoy's host, which may have another system than the agent's. */
export const directoryOf = (path: string): string =>
  path.slice(0, Math.max(path.lastIndexOf('/'), path.lastIndexOf('\\')) + 1)

/** Envoy watches only the first file's directory, because it may not list that of a key. The variant spells the directory differently. */
function fileSecret(field: string, paths: Readonly<Record<string, string>>): Resource {
  const all = Object.values(paths)
  const files: EnvoyJson = Object.fromEntries(
    Object.entries(paths).map(([name, filename]) => [name, { filename }]),
  )
  const [first = ''] = all
  const directory = directoryOf(first)
  const secret = (path: string): Resource =>
    resource('secret', `files:${JSON.stringify(all)}`, { [field]: { ...files, watched_directory: { path } } })
  const watching = (path: string): Resource => ({
    ...secret(`${path}.`),
    variant: () => secret(`${path}./.`).json,
  })
  // Without `watched_directory`, Envoy would watch the directory of each file. The root is listable and quiet.
  return { ...watching(directory), unwatched: watching('/') }
}
