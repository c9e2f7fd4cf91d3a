/** ACL settings: whether ACLs are enabled, the default policy, and this agent's tokens. */
import { formatDurationMs } from '../../base/duration.ts'
import type { Secret } from '../../base/secret.ts'
import type { AgentConfig } from '../../config/config.ts'
import { secret } from '../../config/converters.ts'
import { featureSettings, settingsOf } from '../../config/feature-settings.ts'
import { aclDatacenter } from '../../config/node.ts'
import type { Resolver } from '../../config/resolver.ts'
import { rule, setting, type Convert, type Resolved } from '../../config/setting.ts'
import type { TokenPurpose } from '../../ports/agent-tokens.ts'

const exampleToken = '"a2f5c2f1-0b52-4c0e-9a51-0d6d4a4f7a10"'

const persistsTokens = setting('acl.enable_token_persistence', {
  kind: 'boolean',
  default: true,
  help: 'Keep tokens set with acl set-agent-token across restarts, until the same token changes in acl.tokens',
  debug: 'ACLTokens.EnablePersistence',
})
const cacheTtl = '30s'

const trial = setting('acl.trial', {
  kind: 'boolean',
  help: 'Record requests that would be denied instead of denying them; tokens, snapshots and secrets stay protected',
})

const defaultPolicy = setting('acl.default_policy', {
  kind: 'text',
  default: 'allow',
  help: "Default policy for requests that match none of a token's rules: allow or deny",
  example: '"deny"',
  olderNames: ['acl_default_policy'],
  convert: policy('default', ['allow', 'deny']),
  debug: 'ACLResolverSettings.ACLDefaultPolicy',
})

const olderReplicationToken = setting('acl_replication_token', {
  kind: 'text',
  help: 'Legacy name for acl.tokens.replication, which also enables acl.enable_token_replication',
  example: exampleToken,
  convert: secret,
})

const tokens = {
  default: setting('acl.tokens.default', {
    kind: 'text',
    defaultMeans: 'the anonymous token',
    help: 'Token for requests without a token',
    example: exampleToken,
    olderNames: ['acl_token'],
    reloads: true,
    convert: secret,
  }),
  agent: setting('acl.tokens.agent', {
    kind: 'text',
    defaultMeans: 'acl.tokens.default',
    help: 'Token that this agent uses to register its node and services',
    example: exampleToken,
    olderNames: ['acl_agent_token'],
    reloads: true,
    convert: secret,
  }),
  agent_recovery: setting('acl.tokens.agent_recovery', {
    kind: 'text',
    help: 'Token for the /v1/agent API of this agent only, which also works while no server responds',
    example: exampleToken,
    olderNames: ['acl_agent_master_token', 'acl.tokens.agent_master'],
    reloads: true,
    convert: secret,
  }),
  replication: setting('acl.tokens.replication', {
    kind: 'text',
    help: 'Token that servers use to replicate policies, roles and tokens from the primary datacenter',
    example: exampleToken,
    reloads: true,
    convert: (text, resolver) => secret(text) ?? resolver.get(olderReplicationToken),
  }),
  config_file_service_registration: setting('acl.tokens.config_file_service_registration', {
    kind: 'text',
    defaultMeans: 'acl.tokens.default',
    help: 'Token used to register services and checks from configuration files',
    example: exampleToken,
    reloads: true,
    convert: secret,
  }),
  dns: setting('acl.tokens.dns', {
    kind: 'text',
    defaultMeans: 'acl.tokens.default',
    help: 'Token for DNS queries',
    example: exampleToken,
    reloads: true,
    convert: secret,
  }),
} satisfies Record<TokenPurpose, unknown>

export const aclSettings = featureSettings({
  name: 'acl',
  title: 'Access control',
  fields: {
    enabled: setting('acl.enabled', {
      kind: 'boolean',
      default: (resolver: Resolver) => resolver.get(aclDatacenter) !== undefined,
      help: 'Enable ACLs, so that each request is authorized by its token',
      convert: warnOfNoEffect,
      debug: (isOn) => ({ ACLsEnabled: isOn, 'ACLResolverSettings.ACLsEnabled': isOn }),
    }),
    trial,
    defaultPolicy,
    downPolicy: setting('acl.down_policy', {
      kind: 'text',
      default: 'extend-cache',
      help: 'What client agents do while no server responds: allow, deny, or use cached permissions with extend-cache or async-cache',
      example: '"async-cache"',
      olderNames: ['acl_down_policy'],
      convert: policy('down', ['allow', 'deny', 'extend-cache', 'async-cache']),
      debug: 'ACLResolverSettings.ACLDownPolicy',
    }),
    /** How long a client agent caches the permissions of a token. */
    cacheMs: rule(
      {
        tokenMs: setting('acl.token_ttl', {
          kind: 'duration',
          default: cacheTtl,
          min: 0,
          help: "How long client agents cache a token's permissions",
          example: '"10s"',
          olderNames: ['acl_ttl'],
        }),
        policyMs: setting('acl.policy_ttl', {
          kind: 'duration',
          default: cacheTtl,
          min: 0,
          help: 'Like acl.token_ttl, for policies; the shortest of the three applies',
          example: '"10s"',
        }),
        roleMs: setting('acl.role_ttl', {
          kind: 'duration',
          default: cacheTtl,
          min: 0,
          help: 'Like acl.token_ttl, for roles; the shortest of the three applies',
          example: '"10s"',
        }),
      },
      ({ tokenMs, policyMs, roleMs }) => Math.min(tokenMs, policyMs, roleMs),
      {
        debug: (ms) => ({
          'ACLResolverSettings.ACLPolicyTTL': formatDurationMs(ms),
          'ACLResolverSettings.ACLTokenTTL': formatDurationMs(ms),
          'ACLResolverSettings.ACLRoleTTL': formatDurationMs(ms),
        }),
      },
    ),
    enableKeyListPolicy: setting('acl.enable_key_list_policy', {
      kind: 'boolean',
      help: 'Require the permission `list` or `write` to list keys',
      olderNames: ['acl_enable_key_list_policy'],
      debug: 'ACLEnableKeyListPolicy',
    }),
    replicatesTokens: setting('acl.enable_token_replication', {
      kind: 'boolean',
      default: (resolver: Resolver) => resolver.get(olderReplicationToken) !== undefined,
      help: 'Replicate global tokens from the primary datacenter; also required for local tokens and auth methods',
      olderNames: ['enable_acl_replication'],
      debug: 'ACLTokenReplication',
    }),
    persistsTokens,
    /** Only then does the agent use a token file that an earlier release or Consul has left. */
    isPersistenceRequested: rule({}, (_, resolver) => resolver.given(persistsTokens) === true),
    initialManagement: setting('acl.tokens.initial_management', {
      kind: 'text',
      help: 'Secret of a token with all permissions. The leader creates the token if it is missing, unless you deleted it',
      example: exampleToken,
      olderNames: ['acl_master_token', 'acl.tokens.master'],
      convert: secret,
      debug: (token) => ({ ACLInitialManagementToken: shown(token) }),
    }),
    tokens: rule({ tokens, olderReplicationToken }, (values) => withoutMissing(values.tokens), {
      reloads: true,
      debug: (all) => ({
        'ACLTokens.ACLDefaultToken': shown(all.default),
        'ACLTokens.ACLAgentToken': shown(all.agent),
        'ACLTokens.ACLAgentRecoveryToken': shown(all.agent_recovery),
        'ACLTokens.ACLReplicationToken': shown(all.replication),
        'ACLTokens.ACLConfigFileRegistrationToken': shown(all.config_file_service_registration),
        'ACLTokens.ACLDNSToken': shown(all.dns),
      }),
    }),
  },
  debug: ({ datacenter, nodeName }) => ({
    'ACLResolverSettings.Datacenter': datacenter,
    'ACLResolverSettings.NodeName': nodeName,
  }),
})

export type AclConfig = Resolved<typeof aclSettings.fields>

export interface ConfigWithAcl extends AgentConfig {
  readonly acl: AclConfig
}

export const withAcl = (config: AgentConfig): ConfigWithAcl => ({
  ...config,
  acl: settingsOf(config, aclSettings),
})

const shown = (token: Secret | undefined): string => (token ? 'hidden' : '')

function withoutMissing(all: Resolved<typeof tokens>): Readonly<Partial<Record<TokenPurpose, Secret>>> {
  return Object.fromEntries(Object.entries(all).filter(([, token]) => token !== undefined))
}

/** The error begins with Consul's text. */
function policy<const T extends string>(which: string, known: readonly [T, ...T[]]): Convert<string, T> {
  return (text, { problems }, key) => {
    const found = known.find((each) => each === text)
    if (found === undefined)
      problems.push(`Unsupported ${which} ACL policy: ${text}; ${key} can be ${known.join(', ')}`)
    return found ?? known[0]
  }
}

/** Prevents users from believing that something is protected when it is not. */
function warnOfNoEffect(enabled: boolean, resolver: Resolver): boolean {
  const idle = [
    ...(resolver.get(defaultPolicy) === 'deny' ? ['acl.default_policy = "deny"'] : []),
    ...(resolver.get(trial) ? ['acl.trial'] : []),
  ]
  if (!enabled && idle.length > 0) {
    resolver.warnings.push(
      `${idle.join(' and ')}: no effect, because acl.enabled is not true, so everything is allowed`,
    )
  }
  return enabled
}
