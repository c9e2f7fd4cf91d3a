/** Copies Consul's state into the new cluster, without ever overwriting data that was written there. */
import { locate } from '../../../sdk/src/transport/request.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { TransientCliError, CliError } from '../cli-error.ts'
import { contentOf, fetchArchive, namespacesIn, peeringsIn } from './archive.ts'
import type { Content } from './content.ts'
import { longRequest } from './long-request.ts'
import type { NewCluster } from './new-cluster.ts'
import { namesText } from './report.ts'

/** The new cluster has data of its own, so nothing more may be copied. */
export class TargetNotEmptyError extends CliError {}

export class Copier {
  readonly #cluster: NewCluster
  #mayReplace: boolean
  /** The content of the new cluster after the last copy. */
  #copied: Content | undefined
  /** What the cluster may contain instead, because a copy that reported a failure may still have been applied. */
  #attempted: Content | undefined

  /** `mayReplace`: the first copy may overwrite what is there. */
  constructor(cluster: NewCluster, mayReplace: boolean) {
    this.#cluster = cluster
    this.#mayReplace = mayReplace
  }

  /** Resolves with the content of the archive. Unless it is `forced`, it is only restored if something changed. */
  async copy(archive: Buffer, { forced = false } = {}): Promise<Content> {
    const content = await contentOf(archive)
    if (this.#copied?.equals(content) && !this.#attempted && !forced) return content
    await this.#expectReplaceable(content)
    await this.#cluster.learn()
    this.#attempted = content
    const restore = { ...locate('PUT /v1/snapshot'), body: archive }
    let mayHaveArrived = false
    await this.#cluster.ask(async (agent) => {
      // Applications may have written since then.
      if (mayHaveArrived && !this.#mayReplace) await this.#expectReplaceable(content)
      // Agents with strict_namespaces need this name, and those without namespaces ignore it here.
      const query = agent.namedNamespace ? {} : { ns: defaultNamespace }
      await longRequest(agent, { ...restore, query }).catch((error: unknown) => {
        mayHaveArrived ||= error instanceof TransientCliError
        throw error
      })
    })
    this.#copied = content
    this.#attempted = undefined
    this.#mayReplace = false
    return content
  }

  /** Returns the records that are missing or different in the new cluster. */
  async missing(content: Content): Promise<readonly string[]> {
    return content.missingIn(await contentOf(await this.#current()))
  }

  async #expectReplaceable(content: Content): Promise<void> {
    const archive = await this.#current()
    refusePeerings(await peeringsIn(archive))
    refuseNamespaces([...(await namespacesIn(archive))].filter((name) => !content.has('namespace', name)))
    if (!this.#mayReplace) this.#refuseOwnData(content, await contentOf(archive))
  }

  #refuseOwnData(content: Content, current: Content): void {
    if (this.#attempted?.addedTo(current).length === 0) this.#copied = this.#attempted
    const own = (this.#copied ?? content).addedTo(current)
    if (own.length === 0) return
    const when = this.#copied
      ? 'Clients wrote to the new cluster during the migration, or another migration is running'
      : 'The new cluster contains data that Consul does not have'
    throw new TargetNotEmptyError(
      `${when}: ${namesText(own)}.\nNothing was overwritten. To replace it, even if it is an older copy, add -force.`,
    )
  }

  #current(): Promise<Buffer> {
    return this.#cluster.ask((agent) => fetchArchive(agent))
  }
}

/**
 * A restore keeps existing peerings and their exports, so not even -force would give a true copy. And their
 * peers would get Consul's services from a cluster that is not in use yet.
 */
function refusePeerings(names: readonly string[]): void {
  if (names.length === 0) return
  throw new TargetNotEmptyError(
    `The new cluster has peerings: ${namesText(names)}.\nNothing was overwritten. Remove them with 'proconsul peering delete', and peer again after the last copy.`,
  )
}

/** A copy never deletes a namespace, because it may be production, and -force names only what `default` loses. */
function refuseNamespaces(names: readonly string[]): void {
  if (names.length === 0) return
  throw new TargetNotEmptyError(
    `The new cluster has namespaces: ${namesText(names)}.\nNothing was overwritten. Remove them with 'proconsul namespace delete', and create them again after the last copy.`,
  )
}
