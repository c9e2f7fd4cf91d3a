/** The fields that the provider `vault` adds to `Config`. Pure. */
import { compareKeys } from '../../../base/order.ts'
import { parseFlag } from '../../../formats/parse-flag.ts'
import { blocksOf } from '../../../config/values.ts'
import {
  checkedConfig,
  fold,
  hidden,
  invalid,
  settingsIn,
  shownConfig,
  textBytesMax,
  type Config,
} from './configuration.ts'

export const vaultProvider = 'vault'

const textNames = [
  'Address',
  'Token',
  'Namespace',
  'RootPKIPath',
  'RootPKINamespace',
  'IntermediatePKIPath',
  'IntermediatePKINamespace',
  'CAFile',
  'CAPath',
  'CertFile',
  'KeyFile',
  'TLSServerName',
] as const
const names = [...textNames, 'TLSSkipVerify', 'AuthMethod'] as const

type Texts = Readonly<Record<(typeof textNames)[number], string>>

export interface AuthMethod {
  readonly Type: string
  /** Empty to use the auth method type as the mount path. */
  readonly MountPath: string
  readonly Params: Readonly<Record<string, string>>
}

export interface VaultSettings extends Texts {
  readonly TLSSkipVerify: boolean
  readonly AuthMethod: AuthMethod | undefined
}

/** A login parameter. `Params` contains either its value or the path of a file with the value. */
export interface Credential {
  readonly name: string
  readonly fileName: string
  readonly defaultFile?: string
  readonly isOptional?: true
}

const serviceAccountToken = '/var/run/secrets/kubernetes.io/serviceaccount/token'

export const credentialsByType: ReadonlyMap<string, readonly Credential[]> = new Map<string, Credential[]>([
  [
    'approle',
    [
      { name: 'role_id', fileName: 'role_id_file_path' },
      { name: 'secret_id', fileName: 'secret_id_file_path', isOptional: true },
    ],
  ],
  ['kubernetes', [{ name: 'jwt', fileName: 'token_path', defaultFile: serviceAccountToken }]],
  ['jwt', [{ name: 'jwt', fileName: 'path' }]],
])

const publicParams = ['role', ...[...credentialsByType.values()].flat().map(({ fileName }) => fileName)]

/** The files that a login reads. */
export function credentialFilesOf(method: AuthMethod | undefined): string[] {
  if (!method) return []
  return (credentialsByType.get(method.Type) ?? []).flatMap(({ name, fileName, defaultFile }) =>
    method.Params[name] ? [] : (method.Params[fileName] ?? defaultFile ?? []),
  )
}

/** Separates the fields with these names, in any spelling, from the others. */
function split(config: Config, known: readonly string[]): { own: Config; others: Config } {
  const nameOf = (key: string): string | undefined => known.find((name) => fold(name) === fold(key))
  const entries = Object.entries(config)
  const own = entries.flatMap(([key, value]) => {
    const name = nameOf(key)
    return name === undefined || value === null ? [] : [[name, value] as const]
  })
  return { own: Object.fromEntries(own), others: Object.fromEntries(entries.filter(([key]) => !nameOf(key))) }
}

/** HCL turns a block into a list of objects, and Consul stores that. */
const merged = (value: unknown): Config | undefined =>
  blocksOf(value)?.reduce((all, one) => ({ ...all, ...one }), {})

const textOf = (value: unknown): string => (typeof value === 'string' ? value.trim() : '')
const flagOf = (value: unknown): boolean | undefined =>
  typeof value === 'object' ? undefined : parseFlag(String(value as string))

/** Accepts any stored configuration. Invalid values count as absent. */
export function vaultSettingsIn(config: Config): VaultSettings {
  const { own } = split(config, names)
  const texts = Object.fromEntries(textNames.map((name) => [name, textOf(own[name])])) as Texts
  const TLSSkipVerify = flagOf(own['TLSSkipVerify']) ?? false
  return { ...texts, TLSSkipVerify, AuthMethod: authMethodIn(own['AuthMethod']) }
}

function authMethodIn(value: unknown): AuthMethod | undefined {
  const { own } = split(merged(value) ?? {}, ['Type', 'MountPath', 'Params'])
  if (Object.keys(own).length === 0) return undefined
  const params = Object.entries(merged(own['Params']) ?? {}).map(
    ([name, each]) => [name, textOf(each)] as const,
  )
  return {
    Type: textOf(own['Type']),
    MountPath: textOf(own['MountPath']),
    Params: Object.fromEntries(params.filter(([name, text]) => text !== '' && name !== '__proto__')),
  }
}

/** Returns the mount path without leading and trailing slashes. */
export const mountOf = (given: string): string => given.split('/').filter(Boolean).join('/')

const isMount = (given: string): boolean => /^[^\s?#%\\]+$/.test(mountOf(given)) && !given.includes('..')

export const needsEngine = (name: string): string =>
  `${name} must be the path of a PKI engine in Vault, such as "mesh-pki"`

/** Why servers cannot use these settings. It quotes no value that may be secret. */
export function vaultProblem(settings: VaultSettings): string | undefined {
  const { Address, Token, AuthMethod, Namespace, CertFile, KeyFile } = settings
  if (Token === '' && !AuthMethod) return 'Vault needs a Token or an AuthMethod'
  if (Token !== '' && AuthMethod) return 'Vault takes a Token or an AuthMethod; remove one of them'
  // A secondary datacenter needs no root.
  if (settings.RootPKIPath !== '' && !isMount(settings.RootPKIPath)) return needsEngine('RootPKIPath')
  if (!isMount(settings.IntermediatePKIPath)) return needsEngine('IntermediatePKIPath')
  const isShared =
    mountOf(settings.RootPKIPath) === mountOf(settings.IntermediatePKIPath) &&
    (settings.RootPKINamespace || Namespace) === (settings.IntermediatePKINamespace || Namespace)
  if (isShared) return 'RootPKIPath and IntermediatePKIPath must differ'
  const url = URL.parse(Address)
  if (!url || !/^https?:$/.test(url.protocol) || /[@?#]/.test(Address))
    return 'Address must be the URL of Vault, such as "https://vault.example.com:8200"'
  if ((CertFile === '') !== (KeyFile === '')) return 'CertFile and KeyFile must be set together'
  return AuthMethod && authMethodProblem(AuthMethod)
}

function authMethodProblem({ Type, MountPath, Params }: AuthMethod): string | undefined {
  const credentials = credentialsByType.get(Type)
  if (!credentials)
    return `AuthMethod.Type ${JSON.stringify(Type.slice(0, 20))} is not supported; use ${[...credentialsByType.keys()].join(', ')}, or a Token`
  if (MountPath !== '' && !isMount(MountPath))
    return `AuthMethod.MountPath must be the path of an auth method in Vault, such as "${Type}"`
  if (Type !== 'approle' && !Params['role']) return `AuthMethod.Params needs role for the type ${Type}`
  const missing = credentials.find(
    ({ name, fileName, defaultFile, isOptional }) =>
      !(Params[name] ?? Params[fileName] ?? defaultFile ?? isOptional),
  )
  return missing && `AuthMethod.Params needs ${missing.name} or ${missing.fileName} for the type ${Type}`
}

function typeProblem(own: Config): string | undefined {
  const wrong = textNames.find((name) => name in own && typeof own[name] !== 'string')
  if (wrong) return `${wrong}: expected a string`
  if ('TLSSkipVerify' in own && flagOf(own['TLSSkipVerify']) === undefined)
    return 'TLSSkipVerify: expected true or false'
  if ('AuthMethod' in own && !merged(own['AuthMethod']))
    return 'AuthMethod: expected an object with Type, MountPath and Params'
  return undefined
}

/** Validates a configuration like `checkedConfig`. `earlier` provides the secrets that the placeholder `hidden` preserves. */
export function checkedVaultConfig(given: Config, earlier: Config): Config {
  const { own, others } = split(given, names)
  const settings = vaultSettingsIn(own)
  const problem = typeProblem(own) ?? vaultProblem(settings)
  if (problem !== undefined) throw invalid(problem)
  if (JSON.stringify(settings).length > textBytesMax)
    throw invalid(`the fields for Vault may have ${textBytesMax} bytes together`)
  const common = checkedConfig(others, names)
  if (settingsIn(common).PrivateKey !== '')
    throw invalid('Vault has the keys; remove PrivateKey and RootCert, or import them at RootPKIPath')
  const filled = Object.entries(withStoredSecrets(settings, vaultSettingsIn(earlier)))
  const stored = filled.filter(([name, value]) => name in own && value !== undefined)
  return Object.fromEntries([...Object.entries(common), ...stored].toSorted(compareKeys))
}

/** A stored secret is only reused with the same address. Otherwise anyone who may configure the CA could exfiltrate it. */
function withStoredSecrets(settings: VaultSettings, earlier: VaultSettings): VaultSettings {
  const kept = (name: string, given: string, stored: string | undefined): string => {
    if (given !== hidden) return given
    if (stored && settings.Address === earlier.Address) return stored
    throw invalid(
      `${name} is "${hidden}", which keeps the stored value, but there is none for this Address; provide the value`,
    )
  }
  const { Token, AuthMethod: method } = settings
  const params = Object.entries(method?.Params ?? {}).map(
    ([name, value]) =>
      [
        name,
        kept(`AuthMethod.Params.${name.slice(0, 50)}`, value, earlier.AuthMethod?.Params[name]),
      ] as const,
  )
  return {
    ...settings,
    Token: kept('Token', Token, earlier.Token),
    AuthMethod: method && { ...method, Params: Object.fromEntries(params) },
  }
}

/** Like `shownConfig`. It hides the token, and the parameters of the login except its role and its files. */
export function shownVaultConfig(config: Config): Config {
  const { own, others } = split(config, names)
  const { Token, AuthMethod: method, ...settings } = vaultSettingsIn(own)
  const params = Object.entries(method?.Params ?? {}).map(
    ([name, value]) => [name, publicParams.includes(name) ? value : hidden] as const,
  )
  const shown = Object.entries({
    ...settings,
    Token: Token && hidden,
    AuthMethod: method ? { ...method, Params: Object.fromEntries(params) } : null,
  }).filter(([name]) => name in own)
  return Object.fromEntries([...Object.entries(shownConfig(others)), ...shown].toSorted(compareKeys))
}
