/** Settings of access control: whether it is enabled, the default policy, and the tokens of this agent. */
import { Secret } from '../base/secret.ts'
import type { TokenPurpose } from '../ports/agent-tokens.ts'
import { notNegative } from './bounds.ts'
import type { Choices, KeyOf } from './choices.ts'
import type { Setting } from './settings.ts'

const downPolicies = ['allow', 'deny', 'extend-cache', 'async-cache'] as const

export interface AclConfig {
  readonly enabled: boolean
  /** Requests that would be denied are allowed and recorded, except those for tokens, snapshots and secrets. */
  readonly trial: boolean
  /** What a token may do if none of its rules applies. */
  readonly defaultPolicy: 'allow' | 'deny'
  /** What a client agent does when no server can return the rights of a token. */
  readonly downPolicy: (typeof downPolicies)[number]
  /** How long a client agent caches the rights of a token. */
  readonly cacheMs: number
  /** Listing keys requires `list`, not only `read`. */
  readonly enableKeyListPolicy: boolean
  /** Copies global tokens of the primary datacenter to this one, which can then have local tokens too. */
  readonly replicatesTokens: boolean
  /** Tokens that are set over HTTP are saved to disk, and override those in `tokens`. */
  readonly persistsTokens: boolean
  /** Secret of an initial token with all permissions, which the leader creates unless it exists or was deleted. */
  readonly initialManagement: Secret | undefined
  readonly tokens: Readonly<Partial<Record<TokenPurpose, Secret>>>
}

export const aclSettings = {
  'acl.enabled': {
    kind: 'boolean',
    help: 'Check the permissions of each request by its token (default false)',
  },
  'acl.trial': {
    kind: 'boolean',
    help: 'Only record requests that would be denied; tokens, snapshots and secrets stay protected (default false)',
  },
  'acl.default_policy': {
    kind: 'text',
    help: 'Default for everything that no rule of a token covers: allow or deny (default allow)',
  },
  'acl.down_policy': {
    kind: 'text',
    help: 'What client agents do while no server responds: allow, deny, or use cached permissions with extend-cache or async-cache (default extend-cache)',
  },
  'acl.token_ttl': {
    kind: 'duration',
    help: 'How long client agents cache the permissions of a token (default 30s)',
  },
  'acl.policy_ttl': {
    kind: 'duration',
    help: 'As acl.token_ttl, for policies; the shortest of the three applies',
  },
  'acl.role_ttl': {
    kind: 'duration',
    help: 'As acl.token_ttl, for roles; the shortest of the three applies',
  },
  'acl.enable_key_list_policy': {
    kind: 'boolean',
    help: 'Require the permission `list` or `write` to list keys (default false)',
  },
  'acl.enable_token_replication': {
    kind: 'boolean',
    help: 'Copy global tokens from the primary datacenter; also required for local tokens and auth methods (default false)',
  },
  'acl.enable_token_persistence': {
    kind: 'boolean',
    help: 'Save tokens that are set with acl set-agent-token; they override acl.tokens (default false)',
  },
  'acl.tokens.initial_management': {
    kind: 'text',
    help: 'Secret of a token with all permissions, created when the cluster starts for the first time',
  },
  'acl.tokens.default': {
    kind: 'text',
    help: 'Token for requests without a token (default: the anonymous token)',
    reloads: true,
  },
  'acl.tokens.agent': {
    kind: 'text',
    help: 'Token that this agent uses to register its node and services (default: acl.tokens.default)',
    reloads: true,
  },
  'acl.tokens.agent_recovery': {
    kind: 'text',
    help: 'Token for the /v1/agent API of this agent only, which also works while no server responds',
    reloads: true,
  },
  'acl.tokens.replication': {
    kind: 'text',
    help: 'Token that servers use to copy policies, roles and tokens from the primary datacenter',
    reloads: true,
  },
  'acl.tokens.config_file_service_registration': {
    kind: 'text',
    help: 'Token to register services and checks in configuration files (default: acl.tokens.default)',
    reloads: true,
  },
  'acl.tokens.dns': {
    kind: 'text',
    help: 'Token for DNS queries (default: acl.tokens.default)',
    reloads: true,
  },
  acl_datacenter: {
    kind: 'text',
    help: 'Older name of primary_datacenter, which also enables access control',
  },
  acl_replication_token: {
    kind: 'text',
    help: 'Older name of acl.tokens.replication, which also enables acl.enable_token_replication',
  },
} as const satisfies Readonly<Record<string, Setting>>

export const olderAclNames: Readonly<Record<string, string>> = {
  acl_agent_master_token: 'acl.tokens.agent_recovery',
  acl_agent_token: 'acl.tokens.agent',
  acl_default_policy: 'acl.default_policy',
  acl_down_policy: 'acl.down_policy',
  acl_enable_key_list_policy: 'acl.enable_key_list_policy',
  acl_master_token: 'acl.tokens.initial_management',
  acl_token: 'acl.tokens.default',
  acl_ttl: 'acl.token_ttl',
  enable_acl_replication: 'acl.enable_token_replication',
  'acl.tokens.agent_master': 'acl.tokens.agent_recovery',
  'acl.tokens.master': 'acl.tokens.initial_management',
}

export function settleAcl(choices: Choices): AclConfig {
  const enabled = choices.get('acl.enabled') ?? Boolean(choices.get('acl_datacenter'))
  const replicationToken = choices.get('acl_replication_token')
  const config: AclConfig = {
    enabled,
    trial: choices.get('acl.trial') ?? false,
    defaultPolicy: oneOf(choices, 'acl.default_policy', ['allow', 'deny']) ?? 'allow',
    downPolicy: oneOf(choices, 'acl.down_policy', downPolicies) ?? 'extend-cache',
    cacheMs: Math.min(
      notNegative(choices, 'acl.token_ttl', 30_000),
      notNegative(choices, 'acl.policy_ttl', 30_000),
      notNegative(choices, 'acl.role_ttl', 30_000),
    ),
    enableKeyListPolicy: choices.get('acl.enable_key_list_policy') ?? false,
    replicatesTokens: choices.get('acl.enable_token_replication') ?? Boolean(replicationToken),
    persistsTokens: choices.get('acl.enable_token_persistence') ?? false,
    initialManagement: secret(choices, 'acl.tokens.initial_management'),
    tokens: settleTokens(choices),
  }
  warnAboutNoEffect(choices, config)
  return config
}

function settleTokens(choices: Choices): AclConfig['tokens'] {
  const tokens: Record<TokenPurpose, Secret | undefined> = {
    default: secret(choices, 'acl.tokens.default'),
    agent: secret(choices, 'acl.tokens.agent'),
    agent_recovery: secret(choices, 'acl.tokens.agent_recovery'),
    replication: secret(choices, 'acl.tokens.replication') ?? secret(choices, 'acl_replication_token'),
    config_file_service_registration: secret(choices, 'acl.tokens.config_file_service_registration'),
    dns: secret(choices, 'acl.tokens.dns'),
  }
  return Object.fromEntries(Object.entries(tokens).filter(([, token]) => token !== undefined))
}

function secret(choices: Choices, key: KeyOf<'text'>): Secret | undefined {
  const text = choices.get(key)
  return text ? new Secret(text) : undefined
}

function oneOf<T extends string>(
  choices: Choices,
  key: 'acl.default_policy' | 'acl.down_policy',
  known: readonly T[],
): T | undefined {
  const text = choices.get(key) || undefined
  const found = known.find((each) => each === text)
  if (text !== undefined && found === undefined) {
    const which = key === 'acl.default_policy' ? 'default' : 'down'
    choices.problems.push(`Unsupported ${which} ACL policy: ${text}; ${key} can be ${known.join(', ')}`)
  }
  return found
}

/** Prevents users from believing that something is protected when it is not. */
function warnAboutNoEffect(choices: Choices, { enabled, trial, defaultPolicy }: AclConfig): void {
  if (enabled) return
  const idle = [
    ...(defaultPolicy === 'deny' ? ['acl.default_policy = "deny"'] : []),
    ...(trial ? ['acl.trial'] : []),
  ]
  if (idle.length > 0) {
    choices.warnings.push(
      `${idle.join(' and ')}: no effect, because acl.enabled is not true, so everything is allowed`,
    )
  }
}
