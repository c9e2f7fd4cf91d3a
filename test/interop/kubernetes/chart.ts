/** The packed chart, the example and logins, at a real API server. `npm run kubernetes` also runs their pods. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { packChart } from '../../../scripts/package/chart.ts'
import { version } from '../../../src/base/version.ts'
import { thisHost } from '../../../src/config/host.ts'
import { loadConfig } from '../../../src/config/load.ts'
import { KubernetesAuth } from '../../../src/features/acl/login/kubernetes.ts'
import { schema } from '../../../src/features/features.ts'
import { aclWorld } from '../../support/acl-world.ts'
import { eventually } from '../../support/eventually.ts'
import { OpensslAuthority } from '../../support/openssl.ts'
import { Folder, need } from '../program.ts'
import type { ApiServer } from './api-server.ts'

interface PodSpec {
  readonly volumes: readonly { readonly name: string }[]
  readonly containers: readonly [
    { readonly args: readonly string[]; readonly env: readonly { name: string; value?: string }[] },
  ]
}

interface Manifest {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name: string; readonly namespace?: string }
  readonly spec?: { readonly template?: { readonly spec: PodSpec } }
}

const read = (file: string): string => readFileSync(join(import.meta.dirname, '../../..', file), 'utf8')
const manifestsIn = (text: string): Manifest[] =>
  parseAllDocuments(text).flatMap((document) => (document.toJS() as Manifest | null) ?? [])

const namespace = 'registry'
const image = { repository: 'registry.example.org/proconsul' }
const least = { image, podNetworks: ['10.244.0.0/16'] }
const most = {
  ...least,
  image: { ...image, pullSecrets: ['pull'] },
  secrets: Object.fromEntries(
    ['gossipKey', 'firstToken', 'agentToken', 'serverTls', 'clientTls', 'serverConfig'].map((name) => [
      name,
      name.toLowerCase(),
    ]),
  ),
  dns: { clusterIP: '10.96.0.53' },
  sync: { node: 'k8s-prod', export_namespace: 'default', namespaces: ['shop'] },
  logins: true,
  servers: { replicas: 5, antiAffinity: 'preferred', storageClass: 'fast', config: { log_level: 'warn' } },
  clients: { enabled: true },
}
const pods = {
  podLabels: { team: 'platform' },
  priorityClassName: 'system-cluster-critical',
  affinity: {
    podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: 'rack' }] },
  },
  topologySpreadConstraints: [{ topologyKey: 'zone', maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }],
  podSecurityContext: { runAsUser: 2000, fsGroup: null },
  securityContext: { readOnlyRootFilesystem: false },
  extraEnv: [{ name: 'RACK', value: 'a' }],
  extraVolumes: [{ name: 'more', emptyDir: {} }],
  extraVolumeMounts: [{ name: 'more', mountPath: '/more' }],
  config: { node_meta: { rack: '$(RACK)', price: '$$' } },
}
const production = {
  ...least,
  image: { ...image, pullPolicy: 'Always' },
  service: {
    type: 'LoadBalancer',
    annotations: { internal: 'true' },
    loadBalancerSourceRanges: ['10.0.0.0/8'],
  },
  dns: { type: 'NodePort' },
  serviceAccount: { annotations: { role: 'registry' }, mountToken: true },
  servers: pods,
  clients: { ...pods, enabled: true },
}
const guard = {
  strict_namespaces: true,
  namespace_listeners: [
    { namespace: 'dev', http: '$(POD_IP):8510', dns: '$(POD_IP):8610' },
    { namespace: 'prod', http: '127.0.0.1:8520', https: '$(POD_IP):8521' },
  ],
}

/** Defines tests in the caller's `describe`. */
export function testChart(apiServer: () => ApiServer): void {
  let folder: Folder
  let chart: string

  function helm(values: object, ...order: readonly string[]): string {
    const options = { input: JSON.stringify(values), env: { HOME: folder.path }, stdio: 'pipe' } as const
    return String(execFileSync(need('helm'), [...order, chart, '-n', namespace, '-f', '-'], options))
  }
  const render = (values: object): Manifest[] => manifestsIn(helm(values, 'template', 'proconsul'))

  function create(manifest: Manifest, query = 'dryRun=All&fieldValidation=Strict'): Promise<unknown> {
    const { apiVersion, kind, metadata } = manifest
    const group = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`
    const place = kind.startsWith('Cluster') ? '' : `/namespaces/${metadata.namespace ?? namespace}`
    return apiServer().ask('POST', `${group}${place}/${kind.toLowerCase()}s?${query}`, manifest)
  }

  /** Pod Security only refuses pods, not what creates them. */
  function createPod(spec: PodSpec): Promise<unknown> {
    const claim = { name: 'data', persistentVolumeClaim: { claimName: 'data' } }
    const volumes = spec.volumes.some(({ name }) => name === 'data') ? spec.volumes : [...spec.volumes, claim]
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'pod' }, spec: { ...spec, volumes } }
    return create(pod as Manifest)
  }

  async function expectAccepted(manifests: readonly Manifest[]): Promise<void> {
    expect(manifests.filter(({ kind }) => /StatefulSet|Deployment/.test(kind))).toHaveLength(1)
    for (const manifest of manifests) {
      // The pods need the real one.
      if (manifest.kind !== 'ServiceAccount') await create(manifest)
      const pod = manifest.spec?.template?.spec
      if (manifest.kind === 'DaemonSet') await expect(createPod(pod!)).rejects.toThrow('violates PodSecurity')
      else if (pod) await createPod(pod)
    }
  }

  /** Loads the settings as the container would get them, from Secrets that end in a line break. */
  function complaintsAbout({ containers: [{ args, env }] }: PodSpec): readonly string[] {
    const authority = new OpensslAuthority(join(folder.path, 'ca'))
    const { cert, key } = authority.issue('agent', { names: 'DNS:server.dc1.consul' })
    const files: Record<string, string> = { 'ca.crt': authority.file, 'tls.crt': cert, 'tls.key': key }
    const known: Record<string, string> = { POD_IP: '10.244.0.7', GOSSIP_KEY: btoa('k'.repeat(32)) }
    const text = (env.at(-1)?.value ?? '')
      .replaceAll(/\/consul\/tls\/([\w.]+)/g, (_, name: string) => files[name] ?? '')
      .replaceAll(/\$\((\w+)\)/g, (_, name: string) => {
        expect(env.map((each) => each.name)).toContain(name)
        return (known[name] ?? crypto.randomUUID()) + (/KEY|TOKEN/.test(name) ? '\n' : '')
      })
    const script = args[2]?.replace('container-entrypoint agent', 'printenv CONSUL_LOCAL_CONFIG') ?? ''
    const given = execFileSync('sh', ['-c', script], { env: { ...process.env, CONSUL_LOCAL_CONFIG: text } })
    const flags = [`-data-dir=${folder.path}`, `-config-file=${folder.write('local.hcl', String(given))}`]
    const { problems, warnings } = loadConfig(flags, thisHost(), schema)
    return [...problems, ...(text.includes('"encrypt"') ? warnings : [])]
  }

  async function tokenOf(place: string, account: string, audiences?: readonly string[]): Promise<string> {
    const path = `/api/v1/namespaces/${place}/serviceaccounts/${account}/token`
    const { status } = await apiServer().ask<{ status: { token: string } }>('POST', path, {
      spec: { audiences },
    })
    return status.token
  }

  beforeAll(async () => {
    folder = new Folder()
    chart = packChart(folder.path)
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
    await apiServer().ask('POST', '/api/v1/namespaces', { metadata: { name: namespace, labels } })
    await create(
      render(least).find(({ kind }) => kind === 'ServiceAccount')!,
      '',
    )
    await eventually('pods have an account', () => tokenOf(namespace, 'default'))
  })
  afterAll(() => folder.remove())

  test('it passes the linter, has the version of the program, and its schema knows the settings of the sync', () => {
    expect(helm(most, 'lint', '--strict')).toContain('0 chart(s) failed')
    expect(parse(read('chart/Chart.yaml'))).toMatchObject({ version, appVersion: version })
    const { properties } = JSON.parse(read('chart/values.schema.json')) as {
      properties: { sync: { properties: object } }
    }
    const settings = read('docs/configuration.md').match(/(?<=^\| `kubernetes\.)\w+/gm)
    expect(new Set([...Object.keys(properties.sync.properties), 'kubeconfig', 'token'])).toEqual(
      new Set(settings),
    )
  })

  test.each([
    ['the fewest values', least],
    ['all parts', most],
    ['the values for production', production],
    ['the namespace guard', { ...least, secrets: { serverTls: 'tls' }, servers: { config: guard } }],
    ['servers outside', { ...most, logins: false, podNetworks: [], outside: { servers: ['10.0.0.4'] } }],
  ])(
    'with %s, agents accept their settings, and "restricted" all pods but those on nodes',
    async (_, values) => {
      const manifests = render(values)
      await expectAccepted(manifests)
      const specs = manifests.flatMap(({ spec }) => spec?.template?.spec ?? [])
      expect(specs.flatMap(complaintsAbout)).toEqual([])
    },
  )

  test('"restricted" accepts the example', () =>
    expectAccepted(manifestsIn(read('examples/kubernetes.yaml'))))

  test("the values for production are added to the chart's own", () => {
    const manifests = render(production)
    const named = (kind: string): Manifest | undefined =>
      manifests.find((each) => each.kind === kind && each.metadata.name === 'proconsul')
    const labelSelector = { matchLabels: { 'app.kubernetes.io/component': 'servers' } }
    const template = named('StatefulSet')?.spec?.template
    expect(template).toMatchObject({
      metadata: { labels: { ...pods.podLabels, ...labelSelector.matchLabels } },
      spec: {
        automountServiceAccountToken: true,
        priorityClassName: pods.priorityClassName,
        affinity: {
          podAntiAffinity: {
            requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: 'rack' }, { labelSelector }],
          },
        },
        topologySpreadConstraints: [{ topologyKey: 'zone', labelSelector }],
        securityContext: { runAsUser: 2000, runAsNonRoot: true },
        containers: [
          {
            imagePullPolicy: 'Always',
            securityContext: { readOnlyRootFilesystem: false, allowPrivilegeEscalation: false },
          },
        ],
      },
    })
    expect(template).not.toHaveProperty('spec.securityContext.fsGroup')
    // Kubernetes halves them.
    expect(template?.spec.containers[0].env.at(-1)?.value).toContain('"$$$$"')
    expect(named('ServiceAccount')).toMatchObject({ metadata: { annotations: { role: 'registry' } } })
    expect(named('Service')).toMatchObject({
      metadata: { annotations: { internal: 'true' } },
      spec: { type: 'LoadBalancer' },
    })
  })

  test.each([
    { ...least, servers: { config: guard } },
    { image, outside: { servers: ['10.0.0.4'], config: guard } },
  ])('the Services have the ports of the namespace listeners that other pods can reach (%#)', (values) => {
    const [api, dns] = render(values).filter(({ kind }) => kind === 'Service')
    expect(api?.spec).toMatchObject({ ports: [{ port: 8500 }, { port: 8510 }, { port: 8521 }] })
    expect(dns?.spec).toMatchObject({
      ports: [{ port: 53 }, { port: 53 }, { port: 8610 }, { port: 8610, protocol: 'UDP' }],
    })
  })

  test("the manual's example for listeners refuses nobody, and gives production its own ports", () => {
    const [, section = ''] = read('docs/kubernetes.md').split('### Namespace listeners')
    const values = parse(/```yaml\n([^`]*)/.exec(section)?.[1] ?? '')
    expect(Object.keys(values.servers.config)).toEqual(['strict_namespaces_trial', 'namespace_listeners'])
    const manifests = render({ ...least, ...values })
    expect(manifests.flatMap(({ spec }) => spec?.template?.spec ?? []).flatMap(complaintsAbout)).toEqual([])
    const [api, dns] = manifests.filter(({ kind }) => kind === 'Service')
    expect(api?.spec).toMatchObject({ ports: expect.arrayContaining([{ name: 'http-8520', port: 8520 }]) })
    expect(dns?.spec).toMatchObject({ ports: expect.arrayContaining([{ name: 'dns-8620', port: 8620 }]) })
  })

  test('only servers get the first token and their certificate', () => {
    const holders = render(most).filter((manifest) =>
      /firsttoken|servertls|serverconfig/.test(JSON.stringify(manifest)),
    )
    expect(holders.map(({ kind }) => kind)).toEqual(['StatefulSet'])
  })

  test.each([
    null,
    {},
    { acl: null, tls: null, encrypt: null },
    { acl: { tokens: null }, tls: { internal_rpc: {} } },
  ])('the config %j, as when its lines are commented out, switches nothing off', (config) => {
    expect(render({ ...most, servers: { config }, clients: { enabled: true, config } })).toEqual(
      render({ ...most, servers: {} }),
    )
  })

  test.each([
    [{ serverConfig: 'files' }, {}, true],
    [{ serverConfig: 'files', serverTls: 'tls' }, {}, false],
    [{ gossipKey: 'gossip' }, { encrypt_verify_incoming: false, encrypt_verify_outgoing: false }, false],
    [{}, { encrypt: '$(OWN_KEY)' }, false],
  ])('ACLs with %j and %j render; the agent checks for a key: %s', (secrets, config, isChecked) => {
    const manifests = render({ ...least, secrets: { firstToken: 'first', ...secrets }, servers: { config } })
    expect(JSON.stringify(manifests).includes('CONSUL_GOSSIP_ENCRYPTION')).toBe(isChecked)
  })

  test('a chart that depends on it may have a condition, and global values', () => {
    const global = { datacenter: 'dc1', tls: { enabled: false, verify: true }, acls: 'none', region: 'west' }
    expect(render({ ...least, enabled: true, global })).toEqual(render(least))
    expect(render({ ...least, global: { tls: { enabled: true } }, ignoreGlobal: true })).toEqual(
      render(least),
    )
  })

  const withAcls = (config: object): object => ({ secrets: { firstToken: 'first' }, servers: { config } })

  test.each([
    { cert_file: 'a', verify_incoming: true },
    { cert_file: 'a', verify_incoming_rpc: true },
    { tls: { defaults: { cert_file: 'a', verify_incoming: true } } },
    { tls: { internal_rpc: { cert_file: 'a', verify_incoming: true } } },
  ])('with %j, ACLs need no gossip key', (config) => {
    expect(() => render({ ...least, ...withAcls(config) })).not.toThrow()
  })

  test.each([
    [
      { secrets: { firstToken: 'first' }, servers: { config: { acl: [{ down_policy: 'deny' }] } } },
      'servers.config.acl would replace',
    ],
    [
      {
        global: {
          acls: { manageSystemACLs: true },
          gossipEncryption: { autoGenerate: true },
          tls: { enabled: true },
        },
      },
      /secrets.firstToken.*secrets.gossipKey.*secrets.serverTls/,
    ],
    [{ global: { datacenter: 'west' } }, 'global.datacenter has no effect'],
    [{ servers: { podLabels: { 'app.kubernetes.io/name': 'x' } } }, 'by which the chart selects its pods'],
    [{ secrets: null }, /missing property 'secrets'/],
    [{ servers: { replicas: null } }, /missing property 'replicas'/],
    [{ image: { repository: '' } }, 'image.repository is missing'],
    [{ podNetworks: [] }, 'podNetworks is missing'],
    [{ podNetworks: ['10.0.0.300/16'] }, 'podNetworks has 10.0.0.300/16'],
    [{ podNetworks: ['fd00::/56', '10.0.0.0/99'] }, 'podNetworks has 10.0.0.0/99'],
    [{ logins: true }, 'logins needs access control'],
    [{ secrets: { firstToken: 'first' } }, /secrets.gossipKey is missing.*A running cluster needs three/],
    [{ servers: { config: { acl: { enabled: true } } } }, 'secrets.gossipKey is missing'],
    [withAcls({ cert_file: 'a' }), 'only with verify_incoming'],
    [
      withAcls({ tls: { defaults: { cert_file: 'a' }, https: { verify_incoming: true } } }),
      'only with verify_incoming',
    ],
    [
      withAcls({ cert_file: 'a', verify_incoming: true, tls: { internal_rpc: { verify_incoming: false } } }),
      'only with verify_incoming',
    ],
    [{ servers: { replicas: 2 } }, /servers.replicas/],
    [{ sync: { nodes: 'k8s' } }, 'nodes'],
    [{ clients: { enabled: true }, secrets: { firstToken: 'first' } }, 'secrets.agentToken is missing'],
    [{ clients: { enabled: true }, secrets: { serverTls: 'tls' } }, 'secrets.clientTls is missing'],
  ])('%j is refused', (values, text) => {
    expect(() => render({ ...least, ...values })).toThrow(text)
  })

  test.each([
    [1, 1, 1, undefined],
    [1, 1, 3, undefined],
    [0, 0, 3, undefined],
    [3, 3, 3, undefined],
    [7, 7, 5, undefined],
    [3, 1, 1, undefined],
    [3, 2, 1, /lose their quorum/],
    [3, 3, 1, /is 1, but the StatefulSet has 3 servers.* quorum of 2: keep 3, or save a snapshot/],
    [5, 5, 3, /quorum of 3: run `kubectl scale .* --replicas=3`.*force-leave/],
    [7, 7, 3, /quorum of 4: .* --replicas=4`/],
  ])(
    'going from %d servers, %d of them ready, to %d is refused only if it loses the quorum',
    async (from, readyReplicas, to, refusal) => {
      const name = `from-${from}-${readyReplicas}-to-${to}`
      const installed = render(least).find(({ kind }) => kind === 'StatefulSet')
      await create(
        { ...installed, metadata: { name }, spec: { ...installed?.spec, replicas: from } } as Manifest,
        '',
      )
      const path = `/apis/apps/v1/namespaces/${namespace}/statefulsets/${name}/status`
      await apiServer().ask('PATCH', path, { status: { replicas: from, readyReplicas } })
      const flags = ['--dry-run=server', '--take-ownership', `--kubeconfig=${apiServer().kubeconfig}`]
      const upgrade = (): string => helm({ ...least, servers: { replicas: to } }, 'template', name, ...flags)
      if (refusal) expect(upgrade).toThrow(refusal)
      else expect(upgrade()).toContain(`replicas: ${to}`)
    },
  )

  test("with the chart's rights, a server reviews tokens with its own account, and only for its audience", async () => {
    const { hostname, port } = new URL(apiServer().url)
    const environment = { KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port }
    folder.write('ca.crt', apiServer().ca)
    folder.write('token', await tokenOf(namespace, 'proconsul'))
    const method = new KubernetesAuth(
      { BoundAudiences: ['proconsul'] },
      { environment, podFolder: folder.path },
    )
    const token = await tokenOf('shop', 'app', ['proconsul'])
    await expect(method.login(token)).rejects.toThrow('status 403: the reviewing account needs')
    for (const each of render({
      ...least,
      logins: true,
      secrets: { firstToken: 'first', gossipKey: 'gossip' },
    }))
      if (each.kind.startsWith('Cluster')) await create(each, '')
    const { fields } = await eventually('the role counts', () => method.login(token))
    expect(fields).toMatchObject({ serviceaccount: { namespace: 'shop', name: 'app' } })
    await expect(method.login(await tokenOf('shop', 'app'))).rejects.toThrow('audiences')
  })

  test('servers outside verify tokens without an account, with the method of the manual', async () => {
    await apiServer().ask('POST', '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings', {
      metadata: { name: 'discovery' },
      roleRef: { kind: 'ClusterRole', name: 'system:service-account-issuer-discovery' },
      subjects: [{ kind: 'Group', name: 'system:unauthenticated' }],
    })
    const given = JSON.parse(
      /-name=k8s -type=jwt .*?\n(.*?)\nEND/s.exec(read('docs/access-control.md'))?.[1] ?? '',
    ) as object
    const Config = { ...given, OIDCDiscoveryURL: apiServer().url, OIDCDiscoveryCACert: apiServer().ca }
    const world = aclWorld()
    await eventually('it finds the keys', async () => {
      return (await world.ask('PUT /v1/acl/auth-method', { Name: 'k8s', Type: 'jwt', Config })).status === 200
    })
    const rule = { BindType: 'service', BindName: '${value.name}', Selector: 'value.namespace == shop' }
    await world.ask('PUT /v1/acl/binding-rule', { AuthMethod: 'k8s', ...rule })
    const BearerToken = await tokenOf('shop', 'app', ['proconsul'])
    const { json } = await world.ask('POST /v1/acl/login', { AuthMethod: 'k8s', BearerToken }, '')
    expect(json).toMatchObject({ ServiceIdentities: [{ ServiceName: 'app' }] })
  })
}
