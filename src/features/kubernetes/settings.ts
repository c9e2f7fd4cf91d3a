import { oneOf, secret } from '../../config/converters.ts'
import { featureSettings } from '../../config/feature-settings.ts'
import type { Resolver } from '../../config/resolver.ts'
import { rule, setting, type Resolved } from '../../config/setting.ts'

function namespaceNames<Names extends readonly string[]>(
  names: Names,
  { problems }: Resolver,
  key: string,
): Names {
  for (const name of names) {
    if (!/^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/.test(name))
      problems.push(`${key}: "${name}": expected a namespace name, such as "default"`)
  }
  return names
}

const register = setting('kubernetes.register', {
  kind: 'boolean',
  help: 'Register the Services of a Kubernetes cluster, with their pods',
})

const exportNamespace = setting('kubernetes.export_namespace', {
  kind: 'text',
  help: 'Create a Service in this namespace for each service with `kubernetes.export_tag`',
  example: '"default"',
  convert: (name, resolver, key) => namespaceNames(name ? [name] : [], resolver, key)[0],
})

const node = setting('kubernetes.node', {
  kind: 'text',
  help: 'The node that represents the cluster in the catalog; give each cluster its own',
  example: '"k8s-prod"',
})

const fields = {
  register,
  /** Undefined while neither direction is enabled. */
  node: rule({ register, exportNamespace, node }, (values, { problems }): string | undefined => {
    if (!values.register && !values.exportNamespace) return undefined
    if (!values.node)
      problems.push(
        `${node.key} is missing: name the cluster, such as "k8s-prod", or "k8s-sync" to take over from Consul's sync`,
      )
    else if (!/^[\w.-]{1,128}$/.test(values.node))
      problems.push(
        `${node.key}: "${values.node}": use at most 128 letters, digits, dots, dashes and underscores`,
      )
    return values.node
  }),
  kubeconfig: setting('kubernetes.kubeconfig', {
    kind: 'text',
    defaultMeans: "as for `kubectl`, or else the pod's service account",
    help: "The kubeconfig file with the API server's address and credentials",
    example: '"/etc/proconsul/kubeconfig"',
  }),
  token: setting('kubernetes.token', {
    kind: 'text',
    defaultMeans: 'acl.tokens.default',
    help: 'Token used to hold the lock and register instances',
    example: '"3b1f0c52-7d0e-4c57-9a41-6f2d8e5b7c90"',
    reloads: true,
    convert: secret,
  }),
  namespaces: setting('kubernetes.namespaces', {
    kind: 'list',
    defaultMeans: 'all',
    help: 'Register only Services in these namespaces',
    example: '["shop"]',
    convert: (names, resolver, key) => (names.includes('*') ? [] : namespaceNames(names, resolver, key)),
  }),
  excludeNamespaces: setting('kubernetes.exclude_namespaces', {
    kind: 'list',
    default: ['kube-system', 'kube-public'],
    help: 'Never register Services in these namespaces',
    example: '["kube-system", "test"]',
    convert: (names, resolver, key) => namespaceNames(names, resolver, key),
  }),
  registerByDefault: setting('kubernetes.register_by_default', {
    kind: 'boolean',
    default: true,
    help: 'Register Services without the `service-sync` annotation',
  }),
  registerClusterIp: setting('kubernetes.register_cluster_ip', {
    kind: 'boolean',
    default: true,
    help: 'Register Services of type `ClusterIP`',
  }),
  servicePrefix: setting('kubernetes.service_prefix', {
    kind: 'text',
    help: 'Prefix for the name of each registered Service',
    example: '"k8s-"',
  }),
  namespaceSuffix: setting('kubernetes.namespace_suffix', {
    kind: 'boolean',
    default: true,
    help: 'Append a dash and the namespace to the name of each Service',
  }),
  tag: setting('kubernetes.tag', {
    kind: 'text',
    default: 'k8s',
    help: 'The tag added to every instance from the cluster',
    example: '"prod"',
  }),
  nodePortAddress: setting('kubernetes.node_port_address', {
    kind: 'text',
    default: 'external-first',
    help: 'Which node address to use for node ports: `external`, `internal`, or `external-first`',
    example: '"internal"',
    convert: oneOf(['external-first', 'external', 'internal']),
  }),
  loadBalancerPods: setting('kubernetes.load_balancer_pods', {
    kind: 'boolean',
    help: 'Register the pods behind a load balancer instead of its addresses',
  }),
  exportNamespace,
  exportTag: setting('kubernetes.export_tag', {
    kind: 'text',
    default: 'k8s-export',
    help: 'The tag that marks an instance for export as a Service in `kubernetes.export_namespace`',
    example: '"for-pods"',
  }),
}

export type KubernetesSettings = Resolved<typeof fields>

export const kubernetesSettings = featureSettings({ name: 'kubernetes', title: 'Kubernetes', fields })
