/** The cluster key and the invitation, and the secured configuration that they stand for. */
import { existsSync, readFileSync } from 'node:fs'
import { Secret } from '../../base/secret.ts'
import { decodeText } from '../../formats/text.ts'
import type { Choices } from '../../config/choices.ts'
import { featureSettings } from '../../config/feature-settings.ts'
import type { Variables } from '../../config/image-variables.ts'
import { rule, setting, type Setting } from '../../config/setting.ts'
import type { Value } from '../../config/values.ts'
import { isClusterKey, keyPrefix } from './cluster-key.ts'
import { hostFolder, keyRecordFile, readEnrolment } from './files.ts'
import { invitationPrefix, parseInvitation, type Place } from './invitation.ts'

export const secretVariables = { key: 'PROCONSUL_CLUSTER_KEY', invitation: 'PROCONSUL_INVITE' } as const

const keyFile = setting('cluster_key_file', {
  kind: 'text',
  flag: 'cluster-key-file',
  value: 'FILE',
  help: `On a server: secure the cluster with this key from proconsul keygen -cluster; ${secretVariables.key} takes the key itself`,
  example: '"/etc/proconsul/cluster.key"',
  reloads: true,
})

const inviteFile = setting('invite_file', {
  kind: 'text',
  flag: 'invite-file',
  value: 'FILE',
  help: `On a client agent: enrol with this invitation from proconsul invite create; ${secretVariables.invitation} takes the invitation itself`,
  example: '"/etc/proconsul/invite"',
})

interface Secrets {
  /** A new key comes before the one that it replaces. */
  readonly clusterKeys: readonly Secret[]
  readonly invitation?: Secret | undefined
}

/** What `imply` has read. A file may be a pipe, which can be read only once. */
const secretsOf = new WeakMap<Choices, Secrets>()

export const enrolmentSettings = featureSettings({
  name: 'enrolment',
  title: 'A secured cluster',
  fields: {
    clusterKeys: rule({ keyFile }, (_, { choices }) => secretsOf.get(choices)?.clusterKeys ?? []),
    invitation: rule({ inviteFile }, (_, { choices }) => secretsOf.get(choices)?.invitation),
  },
  imply(choices, variables) {
    try {
      const secrets = (given(choices, 'server') ? serverSecrets : hostSecrets)(choices, variables)
      if (!secrets) return
      secretsOf.set(choices, secrets)
      choices.isSecured = true
      secure(choices)
    } catch (error) {
      choices.problems.push((error as Error).message)
    }
  },
})

const given = (choices: Choices, key: string): Value | undefined =>
  choices.get(choices.schema.settings.get(key) as Setting)

const dataDirIn = (choices: Choices): string | undefined => given(choices, 'data_dir') as string | undefined

interface Source {
  /** As the user has typed it. */
  readonly name: string
  read(): string
}

/** Errors never quote the content. */
function sourceOf(
  file: Setting<'text'>,
  variable: string,
  choices: Choices,
  variables: Variables,
): Source | undefined {
  const [path, text] = [choices.get(file), variables[variable]]
  if (path === undefined) return text === undefined ? undefined : { name: variable, read: () => text }
  // The usual mistake is to put the secret where its file belongs.
  if (/^pc[ki]1_/.test(path))
    throw new Error(`${file.key} takes the name of a file; ${variable} takes the secret itself`)
  const name = `${file.key} = ${JSON.stringify(path)}`
  if (text) throw new Error(`${name} and ${variable} are both set; remove one of them`)
  const read = (): string => {
    try {
      return decodeText(readFileSync(path))
    } catch (error) {
      throw new Error(`${name} cannot be read: ${(error as Error).message}`, { cause: error })
    }
  }
  return { name, read }
}

function serverSecrets(choices: Choices, variables: Variables): Secrets | undefined {
  const invitation = sourceOf(inviteFile, secretVariables.invitation, choices, variables)
  if (invitation)
    throw new Error(`${invitation.name} is for client agents; a server needs ${keyFile.key} instead`)
  const source = sourceOf(keyFile, secretVariables.key, choices, variables)
  const dataDir = dataDirIn(choices)
  if (!source) {
    if (!wasSecured(dataDir)) return undefined
    throw new Error(
      `${dataDir} belongs to a secured cluster, and this server would open it to everyone; set ${keyFile.key} or ${secretVariables.key}`,
    )
  }
  const keys = [...new Set(source.read().replaceAll(/#.*/g, '').match(/\S+/g))]
  if (keys.length > 2)
    throw new Error(
      `${source.name} has ${keys.length} entries; it takes one key, or a new one above the old one`,
    )
  if (keys.length === 0 || !keys.every(isClusterKey))
    throw new Error(
      `${source.name} ${faultOf(keys.find((key) => !isClusterKey(key)) ?? '', keyPrefix)}; it takes the key from "proconsul keygen -cluster"`,
    )
  return { clusterKeys: keys.map((key) => new Secret(key)) }
}

function hostSecrets(choices: Choices, variables: Variables): Secrets | undefined {
  const key = sourceOf(keyFile, secretVariables.key, choices, variables)
  if (key)
    throw new Error(
      `${key.name} is only for servers; add -server, or give this agent an invitation from "proconsul invite create"`,
    )
  const source = sourceOf(inviteFile, secretVariables.invitation, choices, variables)
  const dataDir = dataDirIn(choices)
  const enrolment = dataDir ? readEnrolment(dataDir) : undefined
  if (!source && !enrolment) {
    if (!wasSecured(dataDir)) return undefined
    throw new Error(
      `${dataDir} belongs to a secured cluster, but this host is not enrolled; set ${inviteFile.key} to an invitation from "proconsul invite create"`,
    )
  }
  let invitation: { readonly secret: Secret; readonly place: Place } | undefined
  try {
    invitation = source && readInvitation(source)
  } catch (error) {
    // Installers and secret stores remove an invitation after its use.
    if (!enrolment) throw error
  }
  takePlace(choices, enrolment ?? (invitation?.place as Place))
  return { clusterKeys: [], invitation: invitation?.secret }
}

const wasSecured = (dataDir: string | undefined): boolean =>
  !!dataDir && [keyRecordFile(dataDir), hostFolder(dataDir)].some((path) => existsSync(path))

function readInvitation(source: Source): { readonly secret: Secret; readonly place: Place } {
  const text = source.read().trim()
  const place = parseInvitation(text)
  if (place) return { secret: new Secret(text), place }
  throw new Error(
    `${source.name} ${faultOf(text, invitationPrefix)}; it takes an invitation from "proconsul invite create"`,
  )
}

function faultOf(text: string, prefix: string): string {
  if (text === '') return 'is empty'
  if (text.startsWith(prefix)) return 'is incomplete or was altered'
  if (text.startsWith(keyPrefix)) return 'is a cluster key, which only servers may have'
  return text.startsWith(invitationPrefix) ? 'is an invitation' : `does not begin with ${prefix}`
}

function takePlace(choices: Choices, place: Place): void {
  for (const key of ['datacenter', 'domain'] as const) {
    const own = given(choices, key) as string | undefined
    if (!own) choices.takeFlag(key, place[key])
    else if (own.toLowerCase().replace(/\.$/, '') !== place[key])
      choices.problems.push(
        `${key} = ${JSON.stringify(own)}, but this host's servers have "${place[key]}"; remove the setting`,
      )
  }
}

const implied: Readonly<Record<string, Value>> = {
  'acl.enabled': true,
  'acl.default_policy': 'deny',
  'acl.enable_token_replication': true,
  encrypt_verify_incoming: true,
  encrypt_verify_outgoing: true,
}

/** These would let in others than the key and the invitations do. */
const isExcluded = (key: string): boolean =>
  /^(?:encrypt$|accept_consul_agents$|auto_encrypt\.|tls\.internal_rpc\.)/.test(key)

function secure(choices: Choices): void {
  const refuse = (what: string): number =>
    choices.problems.push(
      `${what} does not go with a cluster key or an invitation, which secure this agent; remove it`,
    )
  for (const [{ key }, value] of choices.given) {
    if (isExcluded(key) && value) refuse(key)
    if (key in implied && value !== implied[key]) refuse(`${key} = ${JSON.stringify(value)}`)
  }
  for (const [key, value] of Object.entries(implied)) choices.takeFlag(key, value)
}
