import { readFileSync } from 'node:fs'

/** The Consul release that we are compatible with. Clients and tools check this version. */
export const consulVersion = '1.22.0'

/** The version of Proconsul. */
export const version: string = (
  JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as { version: string }
).version

/** Web application firewalls reject requests without a user agent. */
export const userAgent = `proconsul/${version}`

/** The release of Consul that a member of the gossip pool runs, from its tags. Undefined if it runs Proconsul. */
export function consulReleaseOf({ format, build }: Readonly<Record<string, string>>): string | undefined {
  return format === undefined ? build?.split(':')[0] : undefined
}
