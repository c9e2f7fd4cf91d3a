/** The node that represents the cluster. The locks' sessions belong to it, so the token needs no permission on agents' nodes. */
import type { Node } from '../../../sdk/src/gen/api.ts'
import { isFromKubernetes, lockFolderOf, sourceMeta } from './marks.ts'
import { jsonIn, type AskRegistry } from './registry.ts'

/** Creates the node, or restores metadata that a registration erased. Throws if the name belongs to another node. */
export async function ensureNode(ask: AskRegistry, name: string): Promise<void> {
  const found = await readNode(ask, name)
  if (isFromKubernetes(found?.Meta)) return
  if (found && !(await isClusterNode(ask, name)))
    throw new Error(
      'a node with that name exists and is not a Kubernetes cluster. Choose another kubernetes.node',
    )
  const Node = {
    Node: name,
    Address: '127.0.0.1',
    ModifyIndex: 0,
    ...found,
    Meta: { ...found?.Meta, ...sourceMeta },
  }
  await ask('PUT /v1/txn', { body: [{ Node: { Verb: 'cas', Node } }] }).catch(async (error: unknown) => {
    // Another agent, or the other direction, may have been faster.
    if (!isFromKubernetes((await readNode(ask, name))?.Meta)) throw error
  })
}

async function readNode(ask: AskRegistry, name: string): Promise<Node | undefined> {
  const query = { registered: true, filter: 'ID==""' }
  return (
    jsonIn(await ask('GET /v1/catalog/node-services/{node}', { path: { node: name }, query }))?.Node ??
    undefined
  )
}

/** A lock key proves that the node represents a cluster, unless an agent has since taken the name. */
async function isClusterNode(ask: AskRegistry, name: string): Promise<boolean> {
  if ((await ask('GET /v1/kv/{key}?keys', { path: { key: lockFolderOf(name) } })).status === 404) return false
  const query = { registered: true, filter: 'CheckID==serfHealth' }
  return !jsonIn(await ask('GET /v1/health/node/{node}', { path: { node: name }, query }))?.length
}
