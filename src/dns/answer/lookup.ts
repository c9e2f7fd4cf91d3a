/** Finds the records for a name, and prepares the answer. */
import { isOfAgent } from '../../domain/agent-node.ts'
import { listedIn } from '../../domain/traffic.ts'
import { isRefused, serversName } from './guard.ts'
import { choiceOf, fits, hasTag, isAddressType, selectionOf } from './selection.ts'
import { ownBytes } from '../../base/own-bytes.ts'
import type { DnsConfig } from '../../config/dns.ts'
import type { Query, Topic } from '../../state/reader.ts'
import type { DeclaredName } from '../declared-name.ts'
import {
  answerOf,
  pointerPlaceholder,
  rowOf,
  rowWithTarget,
  type Answer,
  type Row,
  type QueriedName,
} from './answer.ts'
import { pending, type Directory, type Instance, type Node, type Pending } from '../directory/directory.ts'
import { parseIp } from '../../base/ip.ts'
import { canTakeTraffic, evaluateChosen, evaluatorOf, type ToCandidate } from './candidates.ts'
import { addressesMax, aliasesMax, behindMax, metaBytesMax, nameServersMax, srvMax } from './limits.ts'
import { rcode, recordType } from './message.ts'
import { encodeLabels, encodeName, isHostName, questionAt, splitName } from './name.ts'
import { atPort } from './named-ports.ts'
import { withoutOwnNames } from './own-name.ts'
import { isPeer } from './peer-place.ts'
import { addressRecord, MetaEncoder, nsTargetAt, recordOf, soaRecord } from './records.ts'
import { addressWeights, nodeAddress, serviceAddress, serviceRows } from './service-rows.ts'
import { serviceTtl } from './service-ttl.ts'
import { sortedAnswer } from './sorted-answer.ts'
import {
  subjectOf,
  type LocalNames,
  type ServiceName,
  type Subject,
  placeLabels,
  qualified,
} from './subject.ts'

export interface Found {
  /** Undefined if some of the data has not arrived yet. Retry when a topic changes. */
  readonly answer: Answer | undefined
  /** The data that the answer depends on. If empty, the answer must not be cached. */
  readonly topics: readonly Topic[]
}

/** A name being resolved: the one in the query, or one that an alias or a target points to. */
export interface Request {
  readonly labels: readonly string[]
  readonly type: number
  /** The start of its records: the name, or a pointer to it. */
  readonly owner: Buffer
  /**
   * The labels of the query, which other names are compressed against. Undefined if compression is disabled.
   */
  readonly question: readonly string[] | undefined
  readonly domain: string
  /** The zone of the SOA record in an answer without records. */
  readonly zone: readonly string[]
  /** The datacenter in the name, unless it is our own. */
  readonly datacenter: string | undefined
  /** The label before `.ns`, if the name has one. */
  readonly nsLabel?: string | undefined
  /** That of the label, or else of the agent's default namespace. */
  readonly directory: Directory
  /** Number of aliases followed so far. */
  readonly depth: number
}

/** A prime larger than any instance count, so that stepping by it visits every instance. */
const stride = 2_147_483_647

export class Lookup {
  readonly #directory: Directory
  readonly #settings: DnsConfig
  readonly #place: LocalNames
  /** State of the current query. */
  #topics: Topic[] = []
  #isPending = false
  #behind = 0
  #metaBytes = 0
  #caller: string | undefined
  #sought: QueriedName | undefined
  /** The last instance chosen from a service that does not fit into a message. */
  #last = 0

  constructor(directory: Directory, settings: DnsConfig, datacenter: string, names: readonly DeclaredName[]) {
    const { domain, altDomain } = settings
    this.#directory = directory
    this.#settings = settings
    this.#place = {
      datacenter,
      domains: altDomain === undefined ? [domain] : [domain, altDomain].sort((a, b) => b.length - a.length),
      declared: new Map(names.map((name) => [name.label, name])),
    }
  }

  /**
   * `name` is in lower case, in wire format, and without the final empty label. `caller` is an IP address.
   */
  find(name: string, type: number, caller?: string): Found {
    this.#topics = []
    this.#isPending = false
    this.#behind = 0
    this.#metaBytes = 0
    this.#caller = caller
    this.#sought = undefined
    const labels = splitName(name)
    const { disableCompression } = this.#settings
    const answer = this.#answer({
      labels,
      type,
      owner: disableCompression ? Buffer.from(`${name}\0`, 'latin1') : pointerToQuestion,
      question: disableCompression ? undefined : labels,
      domain: '',
      zone: labels,
      datacenter: undefined,
      directory: this.#directory,
      depth: 0,
    })
    if (this.#isPending) return { answer: undefined, topics: this.#topics }
    return {
      answer: this.#sought ? answerOf({ ...answer, sought: this.#sought }) : answer,
      topics: this.#topics,
    }
  }

  /** Aliases and other datacenters do not count. */
  #noteSought({ depth, datacenter, directory }: Request, sought: QueriedName): void {
    if (depth === 0 && datacenter === undefined) this.#sought = { ...sought, namespace: directory.namespace }
  }

  /** The namespace for the names that an answer points to. Undefined if neither the query nor the agent has one. */
  #labelFor({ nsLabel, directory }: Request): string | undefined {
    // The host's resolver may follow a listener's answer at a port that needs a label, so a listener adds even
    // `default.ns`. The ordinary port must not. Certificates have the names that it gave before the guard, and
    // every client that verifies a target would fail after a trial that reported nothing.
    const { namespace, rule } = directory
    return nsLabel ?? namespace ?? (rule?.isListener ? rule.namespace : undefined)
  }

  #read<T>(query: Query<T | Pending>): T | undefined {
    this.#topics.push(...query.topics)
    const { value } = query.run()
    if (value !== pending) return value
    this.#isPending = true
    return undefined
  }

  #answer(question: Request): Answer {
    const {
      subject,
      domain = this.#settings.domain,
      zone,
      datacenter,
      nsLabel,
    } = subjectOf(question.labels, this.#place)
    const directory = (nsLabel !== undefined && this.#directory.forLabel?.(nsLabel)) || this.#directory
    const asked = { ...question, datacenter, nsLabel, directory, domain, zone }
    if (subject.kind === 'foreign') return foreignAnswer
    if (subject.kind === 'net') {
      return { ...this.#nothing(asked, subject.exists ? rcode.none : rcode.noSuchName), isForRecursors: true }
    }
    if (!this.#isRefused(subject, asked)) return this.#ours(subject, asked)
    const refused = asked.labels.join('.')
    if (directory.rule?.isTrial) return { ...this.#ours(subject, asked), refused }
    // After REFUSED or SERVFAIL, a resolver would ask its next server, which may have no guard.
    return { ...this.#nothing(asked, rcode.noSuchName), isForRecursors: subject.kind === 'reverse', refused }
  }

  #isRefused(subject: Subject, { directory, nsLabel, datacenter, depth }: Request): boolean {
    // An alias into another namespace was registered on purpose.
    if (!directory.rule || depth > 0) return false
    return isRefused(directory.rule, subject, nsLabel, {
      isAgent: (name) =>
        !isPeer(datacenter) && isOfAgent(this.#read(directory.node(name, datacenter))?.node ?? {}),
      ownerOf: (address) => this.#read(directory.addressOwner(address)),
    })
  }

  #ours(subject: Subject, asked: Request): Answer {
    if (subject.kind === 'reverse') return this.#reverse(subject.address, asked)
    if (subject.kind === 'domain') return this.#domain(asked)
    if (subject.kind === 'address') return this.#literal(subject.ip, asked)
    if (subject.kind === 'node') {
      const found = this.#read(asked.directory.node(subject.node, asked.datacenter))
      if (!found) this.#noteSought(asked, { label: 'node', name: subject.node, isFound: false })
      return found ? this.#node(found.node, asked) : this.#nothing(asked, rcode.noSuchName)
    }
    if (subject.kind === 'declared') return this.#declared(subject.declaration, subject.name, asked)
    if (subject.kind === 'service') {
      const { usable, isAbove } = this.#usable(subject.names, asked)
      if (usable.length === 0) return this.#nothing(asked, isAbove ? rcode.none : rcode.noSuchName)
      const isTold = !subject.isSrvOnly || asked.type === recordType.srv
      return isTold
        ? this.#service(
            usable,
            evaluatorOf(this.#settings, () => true),
            asked,
          )
        : this.#nothing(asked, rcode.none)
    }
    const exists = subject.kind === 'between' && this.#isDatacenter(asked.datacenter)
    return this.#nothing(asked, exists ? rcode.none : rcode.noSuchName)
  }

  #declared(declaration: DeclaredName, name: string, asked: Request, tag = ''): Answer {
    const { datacenter, directory } = asked
    const { serviceTtl: ttls, nodeTtl } = this.#settings
    const found = this.#read(directory.declared(declaration, name, { datacenter, caller: this.#caller }))
    if (found?.localAddress !== undefined) {
      const addresses = datacenter === undefined && found.localAddress !== '' ? [found.localAddress] : []
      return this.#addresses(addresses, nodeTtl, asked) ?? this.#nothing(asked, rcode.none)
    }
    const all = found?.instances ?? []
    if (asked.depth > 0) this.#behind += all.length
    const dot = name.lastIndexOf('.')
    if (found?.isLikeService && all.length === 0 && dot > 0) {
      return this.#declared(declaration, name.slice(dot + 1), asked, name.slice(0, dot))
    }
    const isSelected = (each: Instance): boolean => tag === '' || hasTag(each, (own) => own === tag)
    const evaluate = found?.isLikeService ? evaluatorOf(this.#settings, isSelected) : evaluateChosen
    const usable = all.filter(listedIn(all, evaluate))
    this.#noteSought(asked, { label: declaration.label, name, isFound: all.length > 0 })
    if (!found || usable.length === 0) return this.#nothing(asked, rcode.noSuchName)
    const ttl = found.isLikeService ? serviceTtl(ttls, name) : found.ttl
    const origin = { ttl, datacenter: found.datacenter ?? datacenter }
    const answerFor = (some: readonly Instance[]): Answer => this.#service(some, evaluate, asked, origin)
    const answer = found.isOrdered ? sortedAnswer(usable, answerFor) : answerFor(usable)
    return { ...answer, isForCaller: found.isForCaller }
  }

  #isDatacenter(name: string | undefined): boolean {
    if (name === undefined || isPeer(name)) return true
    const isIn = (list: 'seen' | 'complete'): boolean =>
      this.#read(this.#directory.datacenters(list))?.includes(name) === true
    return isIn('seen') || isIn('complete')
  }

  /**
   * Returns healthy instances of the first reading of the name that selects any instance, as many as a message can
   * contain. `isAbove` means that the tag is the end of a longer tag with a dot, so names exist below this one.
   */
  #usable(names: readonly ServiceName[], asked: Request): { usable: readonly Instance[]; isAbove: boolean } {
    const { datacenter, directory, type, depth } = asked
    let isAbove = false
    for (const name of names) {
      const instances = this.#read(directory.instances(name.service, datacenter)) ?? []
      const isFound = instances.length > 0
      if (depth > 0) this.#behind += instances.length
      if (isFound || !this.#sought) this.#noteSought(asked, { label: 'service', name: name.service, isFound })
      const { matchesTag, isWanted, isBelow, port } = selectionOf(name)
      const isListed = listedIn(instances, evaluatorOf(this.#settings, isWanted))
      const usable = this.#some(instances, type === recordType.srv ? srvMax : addressesMax, isListed)
      if (usable.length > 0)
        return { usable: port === undefined ? usable : usable.map((each) => atPort(each, port)), isAbove }
      isAbove ||= instances.some((each) => isBelow(each) && canTakeTraffic(each, this.#settings.onlyPassing))
      // Health plays no part, or a failure would send the callers of one service to another.
      if (this.#isPending || instances.some(matchesTag)) break
    }
    return { usable: [], isAbove }
  }

  /**
   * The matching instances, up to as many as one message can contain. The rest are not examined, and get their turn after the service's
   * next change.
   */
  #some(
    instances: readonly Instance[],
    most: number,
    isUsable: (instance: Instance) => boolean,
  ): readonly Instance[] {
    const { length } = instances
    if (length <= most) return instances.filter(isUsable)
    const chosen: Instance[] = []
    for (let looked = 0; looked < length && chosen.length < most; looked++) {
      this.#last = (this.#last + stride) % length
      const instance = instances[this.#last] as Instance
      if (isUsable(instance)) chosen.push(instance)
    }
    return chosen
  }

  #domain(asked: Request): Answer {
    const { type } = asked
    if (type === recordType.ns) return answerOf({ rows: this.#nameServers(asked), rowsMax: nameServersMax })
    if (type !== recordType.soa && type !== recordType.any) return this.#nothing(asked, rcode.none)
    return answerOf({
      lead: [this.#soa(asked)],
      authority: this.#nameServers(asked).slice(0, nameServersMax),
    })
  }

  #service(
    registered: readonly Instance[],
    evaluate: ToCandidate,
    asked: Request,
    found: { readonly ttl?: number | undefined; readonly datacenter: string | undefined } = asked,
  ): Answer {
    const { ttl: ownTtl, datacenter = this.#place.datacenter } = found
    const place = { ...this.#place, datacenter }
    const instances = withoutOwnNames(registered, { ...asked, place, namespace: asked.directory.namespace })
    const ttl = ownTtl ?? serviceTtl(this.#settings.serviceTtl, instances[0]?.service.name ?? '')
    if (asked.type === recordType.srv) {
      const { additionalMeta } = this.#settings
      const namespace = this.#labelFor(asked)
      const externalTargets = new Set<string>()
      const chains = new Map<string, readonly Buffer[]>()
      const addressesOf = (name: string): readonly Buffer[] =>
        [recordType.a, recordType.aaaa].flatMap((type) => {
          const found = this.#inside(name, { ...asked, type, owner: pointerPlaceholder })
          if (!found) externalTargets.add(name)
          // If there is another alias, the addresses belong to a different name.
          else if (found.lead.length > 0 && !chains.has(name)) chains.set(name, this.#chain(name, asked))
          return found?.lead.length === 0 ? found.rows.slice(0, 3).map(({ record }) => record) : []
        })
      const rows = serviceRows(instances, {
        ...asked,
        datacenter: placeLabels(datacenter, namespace),
        qualify: (name) => qualified(name, namespace, this.#place),
        ttl,
        additionalMeta,
        addressesOf,
        evaluate,
      })
      if (rows.length === 0) return this.#nothing(asked, rcode.none)
      return answerOf({
        rows,
        isShortened: true,
        externalTargets: [...externalTargets],
        additional: [...chains.values()].flat(),
      })
    }
    const addresses = instances.map((each) => serviceAddress(each, asked.type))
    const answer = this.#addresses(addresses, ttl, asked, addressWeights(instances, asked.type, evaluate))
    if (!answer) return this.#nothing(asked, rcode.none)
    return { ...answer, rowsMax: this.#settings.aRecordLimit || Number.POSITIVE_INFINITY }
  }

  /** The aliases that lead from a name in our domain to its addresses, and a few of those. */
  #chain(name: string, asked: Request): readonly Buffer[] {
    const owner = encodeName(name, asked.question)
    if (!owner) return []
    const [ipv4, ipv6] = [recordType.a, recordType.aaaa].map((type) =>
      this.#inside(name, { ...asked, type, owner }),
    )
    const { lead = [], rows = [] } = (ipv4?.rows.length === 0 ? ipv6 : ipv4) ?? {}
    return [...lead, ...rows.slice(0, 3)].map(({ record }) => record)
  }

  /** Returns undefined if none of the addresses can be returned in records of this type. */
  #addresses(
    addresses: readonly string[],
    ttl: number,
    asked: Request,
    weights?: ReadonlyMap<string, number>,
  ): Answer | undefined {
    const { type, owner } = asked
    const distinct = [...new Set(addresses)]
    const ips = distinct.map((address) => parseIp(address))
    const rows = choiceOf(distinct, weights, (_, at) => {
      const ip = ips[at]
      return ip && fits(ip, type) ? rowOf(addressRecord(ip, { owner, ttl })) : undefined
    })
    if (rows.items.length > 0)
      return answerOf({ rows: rows.items, rowWeights: rows.weights, isShortened: true })
    // An alias here would replace the addresses of the other type in the caches of resolvers.
    if (ips.some(Boolean)) return undefined
    const names = distinct.filter(isHostName)
    // Behind an alias, only the first further alias is followed.
    const aliases = choiceOf(asked.depth > 0 ? names.slice(0, 1) : names, weights, (name) =>
      this.#alias(qualified(name, this.#labelFor(asked), this.#place), ttl, asked),
    )
    const { items: oneOf, weights: oneOfWeights } = aliases
    return oneOf.length > 1 ? answerOf({ oneOf, oneOfWeights }) : oneOf[0]
  }

  #alias(name: string, ttl: number, asked: Request): Answer | undefined {
    const target = encodeName(name, asked.question)
    if (!target) return undefined
    const lead = rowOf(recordOf(recordType.cname, target, { owner: asked.owner, ttl }))
    if (asked.type === recordType.cname) return answerOf({ lead: [lead] })
    const behind = this.#inside(name, { ...asked, owner: target })
    if (!behind) return answerOf({ lead: [lead], alias: name })
    return { ...behind, code: rcode.none, lead: [lead, ...behind.lead], authority: [], additional: [] }
  }

  /** Resolves another name that we are responsible for. Returns undefined for external names. */
  #inside(name: string, asked: Request): Answer | undefined {
    const labels = name.toLowerCase().replace(/\.$/, '').split('.')
    const { subject } = subjectOf(labels, this.#place)
    if (['foreign', 'reverse', 'net'].includes(subject.kind)) return undefined
    const isSpent = this.#behind >= behindMax || this.#metaBytes >= metaBytesMax
    if (asked.depth >= aliasesMax || isSpent) return answerOf({})
    const found = this.#answer({ ...asked, labels, depth: asked.depth + 1 })
    return found.oneOf[0] ?? found
  }

  #node(node: Node, asked: Request): Answer {
    const { type } = asked
    const ttl = this.#settings.nodeTtl
    const meta = this.#meta(node, asked)
    if (type === recordType.txt) {
      return meta.length > 0
        ? answerOf({ lead: meta.map((record) => rowOf(record)) })
        : this.#nothing(asked, rcode.none)
    }
    const found =
      isAddressType(type) || type === recordType.cname
        ? this.#addresses([nodeAddress(node, type)], ttl, asked)
        : undefined
    if (type === recordType.any) {
      const { lead = [], rows = [] } = found ?? {}
      return answerOf({
        ...found,
        lead: [...lead, ...rows, ...meta.map((record) => rowOf(record))],
        rows: [],
      })
    }
    return { ...(found ?? this.#nothing(asked, rcode.none)), additional: meta }
  }

  /** The TXT records of a node, if the answer has a place for them. Behind an alias, it has no additional records. */
  #meta(node: Node, { type, owner, depth }: Request): Buffer[] {
    const isAsked = type === recordType.txt || type === recordType.any
    const isAdditional = depth === 0 && isAddressType(type) && this.#settings.additionalMeta
    if (!isAsked && !isAdditional) return []
    const encoder = new MetaEncoder()
    const records = encoder.recordsOf(node.meta, { owner, ttl: this.#settings.nodeTtl })
    this.#metaBytes += encoder.bytes
    return records
  }

  /**
   * A name that contains an address. For other record types, the address is returned as an additional record.
   */
  #literal(ip: Buffer, asked: Request): Answer {
    const record = addressRecord(ip, { owner: asked.owner, ttl: this.#settings.nodeTtl })
    if (fits(ip, asked.type)) return answerOf({ lead: [rowOf(record)] })
    return { ...this.#nothing(asked, rcode.none), additional: [record] }
  }

  #reverse(address: string, asked: Request): Answer {
    const addressOwner = this.#read(this.#directory.addressOwner(address))
    const datacenter = placeLabels(this.#place.datacenter, this.#labelFor(asked))
    const name = addressOwner && `${addressOwner.name}.${addressOwner.kind}.${datacenter}.${asked.domain}`
    const target = name === undefined ? undefined : encodeName(name, asked.question)
    if (!target) return { ...this.#nothing(asked, rcode.noSuchName), isForRecursors: true }
    const { type } = asked
    if (type !== recordType.ptr && type !== recordType.any) return this.#nothing(asked, rcode.none)
    const ttl = this.#settings.nodeTtl
    return answerOf({ lead: [rowOf(recordOf(recordType.ptr, target, { owner: asked.owner, ttl }))] })
  }

  #nothing(asked: Request, code: number): Answer {
    return answerOf({ code, authority: [this.#soa(asked)] })
  }

  #soa({ domain, zone, question }: Request): Row {
    const owner = encodeLabels(zone, question) ?? root
    const [server, mailbox] = [`ns.${domain}`, `hostmaster.${domain}`].map(
      (name) => encodeName(name, question) ?? root,
    ) as [Buffer, Buffer]
    return rowOf(ownBytes(soaRecord(owner, [server, mailbox], this.#settings.soa)), true)
  }

  #nameServers({ domain, question }: Request): Row[] {
    const servers = this.#read(this.#directory.instances(serversName)) ?? []
    const owner = encodeName(domain, question) ?? root
    const ttl = this.#settings.nodeTtl
    return servers
      .filter((each) => canTakeTraffic(each, false))
      .flatMap(({ node }) => {
        const full = `${node.name}.node.${this.#place.datacenter}.${domain}`
        const server = encodeName(full, question)
        const name = encodeName(full)
        const ip = parseIp(node.address)
        if (!server || !name || !ip) return []
        const own = [addressRecord(ip, { owner: pointerPlaceholder, ttl })]
        const target = { name, own, others: [], message: 0 }
        const targetAt = owner.length + nsTargetAt
        const isShort = question !== undefined
        return rowWithTarget(recordOf(recordType.ns, server, { owner, ttl }), { target, targetAt, isShort })
      })
  }
}

const root = Buffer.of(0)
const pointerToQuestion = Buffer.of(0xc0, questionAt)
export const foreignAnswer = answerOf({ code: rcode.refused, authoritative: false, isForRecursors: true })
