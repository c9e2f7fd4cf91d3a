import { readFileSync } from 'node:fs'

/** The Consul release that we are compatible with. Clients and tools check this version. */
export const consulVersion = '1.22.0'

const manifest = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as {
  readonly version: string
  readonly engines: { readonly node: string }
}

/** The version of Proconsul. */
export const version: string = manifest.version

/** The oldest Node.js that Proconsul runs on. */
export const minimumNodeVersion: string = manifest.engines.node.replace('>=', '')

/** Web application firewalls reject requests without a user agent. */
export const userAgent = `proconsul/${version}`

/** The release of Consul that a member of the gossip pool runs, from its tags. Undefined if it runs Proconsul. */
export function consulReleaseOf({ format, build }: Readonly<Record<string, string>>): string | undefined {
  return format === undefined ? build?.split(':')[0] : undefined
}
