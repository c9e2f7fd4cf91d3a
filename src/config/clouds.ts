/** Cloud auto-join: `provider=aws tag_key=a tag_value=b` in `retry_join`. */

/** The option names and meanings match Consul's. `endpoint` is the address of the provider's API. */
const optionsOf = {
  aws: `region tag_key tag_value addr_type access_key_id secret_access_key session_token service ecs_cluster ecs_family
    endpoint`.split(/\s+/),
  azure:
    `tenant_id client_id subscription_id secret_access_key tag_name tag_value resource_group vm_scale_set endpoint
    msft_telemetry_opt_in`.split(/\s+/),
  gce: 'project_name tag_value label_key label_value zone_pattern credentials_file endpoint'.split(' '),
  k8s: 'kubeconfig namespace label_selector field_selector host_network'.split(' '),
} as const

export type CloudName = keyof typeof optionsOf

export interface CloudSearch {
  readonly provider: CloudName
  /** Options without a value count as missing. */
  readonly options: Readonly<Record<string, string | undefined>>
  /** Names the options that are ignored. */
  readonly warning?: string
}

export const isCloudSearch = (text: string): boolean => /(?:^|\s)"?provider"?\s*=/.test(text)

/** Values with spaces are in double quotes. */
export function readCloudSearch(text: string): CloudSearch | { readonly problem: string } {
  const options: Record<string, string> = {}
  const rest = text.replaceAll(
    /\s*("(?:[^"\\]|\\.)*"|[^\s="]+)\s*=\s*("(?:[^"\\]|\\.)*"|'[^']*'|[^\s"']\S*|(?=\s|$))/g,
    (_, name: string, value: string) => {
      options[unquoted(name)] = unquoted(value)
      return ''
    },
  )
  if (rest.trim() !== '') return { problem: `expected NAME=VALUE, got ${hideSecrets(rest.trim())}` }
  const { provider = '', ...others } = options
  const names = Object.keys(optionsOf)
  if (!isKnown(provider)) {
    return { problem: `unknown provider ${JSON.stringify(provider)}; expected ${names.join(', ')}` }
  }
  const known: readonly string[] = optionsOf[provider]
  const unknown = Object.keys(others).filter((name) => !known.includes(name))
  const warning = `unknown option ${unknown.join(', ')} for ${provider} is ignored; expected ${known.join(', ')}`
  const given = Object.fromEntries(
    Object.entries(others).filter(([name, value]) => value !== '' && known.includes(name)),
  )
  const problem = problemIn[provider](given)
  if (problem !== undefined) return { problem: unknown.length > 0 ? `${problem}; ${warning}` : problem }
  return { provider, options: given, ...(unknown.length > 0 && { warning }) }
}

const isKnown = (name: string): name is CloudName => Object.hasOwn(optionsOf, name)

function unquoted(text: string): string {
  if (text.startsWith("'")) return text.slice(1, -1)
  return text.startsWith('"') ? text.slice(1, -1).replaceAll(/\\(.)/g, '$1') : text
}

type Options = CloudSearch['options']

const problemIn: Readonly<Record<CloudName, (options: Options) => string | undefined>> = {
  aws({ tag_key, tag_value, addr_type = 'private_v4', service = 'ec2' }) {
    if (!tag_key || !tag_value) return 'aws needs tag_key and tag_value'
    if (!/^(?:private_v4|public_v4|public_v6)$/.test(addr_type)) {
      return `unknown addr_type ${addr_type}; expected private_v4, public_v4 or public_v6`
    }
    if (!/^ec[2s]$/.test(service)) return `unknown service ${service}; expected ec2 or ecs`
    return service === 'ecs' && addr_type !== 'private_v4' ? 'ecs only has addr_type=private_v4' : undefined
  },
  azure({ tag_name, tag_value, resource_group, vm_scale_set }) {
    const byTag = [tag_name, tag_value].filter(Boolean).length
    const bySet = [resource_group, vm_scale_set].filter(Boolean).length
    if ((byTag === 2 && bySet === 0) || (byTag === 0 && bySet === 2)) return undefined
    return 'azure needs either tag_name and tag_value, or resource_group and vm_scale_set'
  },
  gce({ tag_value, label_key, label_value }) {
    if (!label_key !== !label_value) return 'gce needs label_key and label_value together'
    return tag_value || label_key ? undefined : 'gce needs tag_value, or label_key and label_value'
  },
  k8s({ host_network = 'false' }) {
    return /^(?:true|false|1|0)$/i.test(host_network) ? undefined : 'host_network must be true or false'
  },
}

/** Redacts as Consul does, which also hides harmless values such as `tag_key`. */
export function hideSecrets(text: string): string {
  return text.replaceAll(
    /([^\s=]*(?:key|secret|token)[^\s=]*\s*=\s*)("(?:[^"\\]|\\.)*"|'[^']*'|\S+)/gi,
    '$1hidden',
  )
}
