/** Resolves a name without the thread pool, from the hosts file and the name servers, where the result would match `getaddrinfo`. */
import { Resolver } from 'node:dns/promises'
import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { hostname } from 'node:os'
import { processLocal } from '../system/process-local.ts'

type NameServers = Pick<Resolver, 'resolve4' | 'resolve6'>

/** The contents of the files in `/etc`. A missing file is an empty string. */
export interface ResolverFiles {
  readonly nsswitch: string
  readonly hosts: string
  readonly resolv: string
  readonly hostName: string
}

/** As in Go. */
const rereadMs = 5_000
const cached = processLocal(() => ({ untilMs: -Infinity, lookup: undefined as DirectLookup | undefined }))

/** Empty if only `getaddrinfo` can resolve the name. */
export async function lookupDirectly(name: string): Promise<readonly string[]> {
  const { platform, env } = process
  if (platform !== 'linux' || env['LOCALDOMAIN'] || env['RES_OPTIONS'] || env['HOSTALIASES']) return []
  if (!cached.lookup || performance.now() >= cached.untilMs) {
    const [nsswitch, hosts, resolv] = [read('nsswitch.conf'), read('hosts'), read('resolv.conf')]
    // The resolver reads the name servers from resolv.conf, and tracks which ones are unresponsive.
    const servers = new Resolver({ timeout: 2_000, tries: 3 })
    cached.lookup = new DirectLookup({ nsswitch, hosts, resolv, hostName: hostname() }, servers)
    cached.untilMs = performance.now() + rereadMs
  }
  return cached.lookup.find(name)
}

/** Blocking, because the thread pool may be busy. */
function read(file: string): string {
  try {
    return readFileSync(`/etc/${file}`, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return ''
    throw error
  }
}

const linesOf = (text: string): string[][] =>
  text
    .toLowerCase()
    .split('\n')
    .map((line) =>
      line
        .replace(/[#;].*/, '')
        .trim()
        .split(/\s+/),
    )

export class DirectLookup {
  readonly #servers: NameServers
  readonly #sources: readonly string[]
  readonly #hosts: readonly (readonly string[])[]
  readonly #domains: readonly string[]
  readonly #ndots: number
  readonly #hostName: string

  constructor({ nsswitch, hosts, resolv, hostName }: ResolverFiles, servers: NameServers) {
    const settings = linesOf(resolv)
    const sources = linesOf(nsswitch.replaceAll(':', ' '))
      .find(([key]) => key === 'hosts')
      ?.slice(1)
    const usesStub = settings.some(([key, value]) => key === 'nameserver' && value === '127.0.0.53')
    const search = settings.findLast(([key]) => key === 'search' || key === 'domain')?.slice(1)
    const ndots = settings.flat().findLast((word) => /^ndots:\d+$/.test(word))
    this.#servers = servers
    // systemd-resolved gives the same answers at its stub.
    this.#sources = sources?.map((each) => (each === 'resolve' && usesStub ? 'dns' : each)) ?? [
      'files',
      'dns',
    ]
    this.#hosts = linesOf(hosts).filter(([address = '']) => isIP(address))
    this.#hostName = hostName.toLowerCase()
    this.#domains = (search ?? [this.#hostName.split('.').slice(1).join('.')]).filter((each) =>
      /\w/.test(each),
    )
    this.#ndots = Number(ndots?.slice('ndots:'.length) ?? 1)
  }

  /** Stops at a source that may know the name, and that only `getaddrinfo` can query. */
  async find(given: string): Promise<readonly string[]> {
    const name = given.toLowerCase()
    const bare = name.replace(/\.$/, '')
    for (const [at, source] of this.#sources.entries()) {
      if (source === 'dns') return this.#askServers(name)
      if (source === 'files') {
        const found = this.#hosts.flatMap(([address = '', ...names]) => (names.includes(bare) ? address : []))
        if (found.length > 0) return found
      } else if (!this.#ignores(source.startsWith('[') ? (this.#sources[at - 1] ?? '') : source, bare)) break
    }
    return []
  }

  /** An action such as `[NOTFOUND=return]` has no effect after a source that ignores the name. */
  #ignores(source: string, name: string): boolean {
    if (/^mdns[46]?_minimal$/.test(source)) return !name.endsWith('.local')
    return source === 'myhostname' && name !== this.#hostName && !/^_|(^|\.)localhost\b/.test(name)
  }

  async #askServers(name: string): Promise<readonly string[]> {
    const searched = name.endsWith('.') ? [] : this.#domains.map((domain) => `${name}.${domain}`)
    const isTriedFirst = name.split('.').length > this.#ndots
    for (const candidate of isTriedFirst ? [name, ...searched] : [...searched, name]) {
      const answers = await Promise.allSettled([
        this.#servers.resolve4(candidate),
        this.#servers.resolve6(candidate),
      ])
      const found = answers.flatMap((each) => (each.status === 'fulfilled' ? each.value : []))
      // After a timeout the name may still exist, and a match in the next search domain would be a different host.
      if (found.length > 0 || !answers.every(saysAbsent)) return found
    }
    return []
  }
}

const saysAbsent = (answer: PromiseSettledResult<unknown>): boolean =>
  answer.status === 'fulfilled' || ['ENOTFOUND', 'ENODATA'].includes((answer.reason as { code: string }).code)
