/** Opens a source for DNS in each namespace that is queried, for as long as its view exists. */
import { silentMetrics } from '../../domain/metrics.ts'
import { codeOf } from '../../base/error-code.ts'
import { failure } from '../../base/failure.ts'
import { listenerPort, splitNamespacePrefix, type PortRule } from '../../domain/namespace.ts'
import type { DnsConfig } from '../../config/dns.ts'
import type { Directory } from '../../dns/directory/directory.ts'
import { RemoteDirectory } from '../../dns/directory/remote-directory.ts'
import { openSource, type Source, type SourceParts } from '../../dns/source.ts'
import { replyOf, type ApiHandler, type ApiReply } from '../../ports/request.ts'
import { isUnknownNamespace } from '../agent/probe.ts'
import type { Views } from '../agent/views.ts'
import { NamespacedDirectory } from './directory.ts'

interface Parts<Content> {
  /** That of the ordinary port. */
  readonly rule: PortRule
  readonly views: Views<Content>
  readonly partsOf: (content: Content) => Pick<SourceParts, 'registry' | 'handler' | 'layer' | 'access'>
  /** Reaches the servers without a view, with the DNS token. */
  readonly uncached: ApiHandler
}

/** Looking up the token in 64 namespaces would take far longer than answering a query. */
const recheckMs = 100

export function openSources<Content>(
  parts: Parts<Content>,
  base: SourceParts,
  initial: DnsConfig,
  forgetAnswers: () => void,
): Source {
  const { rule, views, partsOf } = parts
  let config = initial
  let recheckAtMs = 0
  let isStopped = false
  const others = new Map<Content, Source>()
  const handler = askAnyNamespace(parts)
  const remote = new RemoteDirectory({ ...base, metrics: silentMetrics, handler }, config)
  const forget = (): void => {
    remote.forget()
    forgetAnswers()
  }
  // The authorizer for `default` changes with the rights in any namespace. A source that missed a new token would
  // not notice its deletion either, and would keep the answers that it had fetched with it.
  const root = openSource(base, config, () => {
    recheckAtMs = 0
    forget()
  })
  const of = (namespace: string): Directory | undefined => {
    const { content, scope } = views.get(namespace) ?? {}
    if (!content || !scope) return undefined
    const known = others.get(content)
    if (known) return known.directory
    // Stopping a source wakes its waiting queries. If they opened another, the view would stop that one too, and
    // the agent would never finish its shutdown.
    if (isStopped) return undefined
    const own = partsOf(content)
    const ask = refusalsAsAbsent(own.handler)
    const source = openSource({ ...scope.tools, ...own, handler: ask }, config, forget)
    others.set(content, source)
    scope.shutdown.push(
      () => source.stop(),
      () => void others.delete(content),
    )
    source.rights?.refresh()
    return source.directory
  }
  const onChange = (namespace: string, run: () => void): (() => void) =>
    views.changes.add((name) => name === namespace && run())
  const all = { ofDefault: root.directory, of, remote, onChange }
  return {
    ...root,
    directory: new NamespacedDirectory(all, rule),
    forListener: (namespace) => new NamespacedDirectory(all, listenerPort(namespace)),
    rights: root.rights && {
      get pending() {
        return root.rights?.pending
      },
      refresh(nowMs = base.clock.nowMs()) {
        root.rights?.refresh(nowMs)
        if (nowMs < recheckAtMs) return
        recheckAtMs = nowMs + recheckMs
        for (const { rights } of others.values()) rights?.refresh(nowMs)
      },
    },
    reconfigure(next) {
      config = next
      for (const each of [root, remote, ...others.values()]) each.reconfigure(next)
    },
    stop() {
      isStopped = true
      for (const each of [root, remote]) each.stop()
    },
  }
}

const absent = replyOf(failure('api.not-found', { reason: 'the namespace has no such name' }))

/** A name of the mesh, or a server without namespaces. */
const isRefused = (reply: ApiReply): boolean => codeOf(reply) === 'namespace.unsupported'

const refusalsAsAbsent =
  (handler: ApiHandler): ApiHandler =>
  (request) =>
    handler(request).then((reply) => (isRefused(reply) ? absent : reply))

/** For paths with a prefix. In this datacenter it opens the view, whose cache then answers even without servers. */
function askAnyNamespace<Content>({ views, uncached }: Parts<Content>): ApiHandler {
  return async (request) => {
    const { named: namespace = '', path } = splitNamespacePrefix(request.path)
    const reply = await uncached({ ...request, namespace, path })
    if (isUnknownNamespace(reply) || isRefused(reply)) return absent
    if (reply.status < 500 && !new URLSearchParams(request.query).has('dc')) {
      const view = views.get(namespace) ?? (await views.confirm(namespace))
      if ('opened' in view) await view.opened
    }
    return reply
  }
}
