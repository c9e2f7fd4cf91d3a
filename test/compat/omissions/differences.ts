/** Where a write that leaves something out has another outcome than in Consul 1.22.5, and why. */

export interface Difference {
  readonly why: string
  /** Matches `PLACE: PATH: CONSUL'S -> OURS`. */
  readonly where: RegExp
}

export const differences: readonly Difference[] = [
  {
    why: 'An empty value may show as zero, null or empty where Consul has another of them, or omits it.',
    where:
      /(\.Port: absent -> 0|\.(Zone|Region): absent -> ""|Tags: null -> \[]|\.Header: absent -> {}|\.(Config|Add|Set): ({} -> null|null -> {})|\.(Interval|Timeout): "0s" -> "")$/,
  },
  {
    why: 'A service with named ports shows its default one as `Port` everywhere.',
    where: /^catalog with named ports .*\.Port: absent -> 8080$/,
  },
  { why: 'A check without `Timeout` shows the one that applies.', where: /\.Timeout: "(0s)?" -> "10s"$/ },
  {
    why: 'A check in the catalog gets its `Type` from its definition, also without `Interval` and in a transaction.',
    where: /^(catalog|txn) .*\.Type: "" -> "\w+"$/,
  },
  {
    why: 'A registration replaces all fields. Consul misses a change that is only in one of these.',
    where:
      /^catalog.* existing without (Service\.(Locality|SocketPath)|Check\.(Interval|Timeout)).*: read\S+\.(Locality\.\w+|SocketPath|Interval|Timeout): /,
  },
  { why: 'A transaction keeps `Locality`.', where: /^txn service .*\.Locality\.\w+: absent -> / },
  { why: 'A zone needs no region.', where: /Locality\.Region: write status: [45]00 -> 200$/ },
  {
    why: 'When the tags of a service change, its checks tell it.',
    where: /^txn Service cas .*: read1\.0\.ServiceTags/,
  },
  {
    why: 'Instances with the same `CheckID` each have their own check.',
    where: /^agent service \/ existing without ID: read1\.c[12]/,
  },
  {
    why: 'A node with probed checks keeps its metadata, without which those checks would stop.',
    where: /^catalog \/ existing without NodeMeta: read0\.Node\.Meta/,
  },
  {
    why: 'A sidecar without a passing weight has the default weights. Consul only shows them in the catalog.',
    where: /SidecarService\.Weights\.Passing: read0\.web-1-sidecar-proxy\.Weights\.\w+: \d -> 1$/,
  },
  {
    why: '`Proxy` without a `Kind` would have no effect.',
    where: /^agent .* without Kind: write status: 200 -> 400$/,
  },
  {
    why: 'The catalog takes a `Kind` without `Proxy`, because agents of release 0.3.0 send nothing else.',
    where: /^catalog proxy .* without Service\.Proxy: write status: 500 -> 200$/,
  },
  {
    why: 'A plain write to a locked key leaves its `LockIndex` alone.',
    where: /^key with .*\.LockIndex: 0 -> 1$/,
  },
  {
    why: "Only Criteo's build of Consul has these fields.",
    where: /^query.*\.(SkipLocalDatacenter|IncludeAll): false -> absent$/,
  },
  {
    why: 'Templated policies have no `TemplateID`, which no request uses.',
    where: /\.TemplateID: "UUID" -> absent$/,
  },
  {
    why: 'A refusal names what is missing. Consul closes the connection, denies permission, or reports a failure of its own.',
    where:
      /^(coordinate .* Coord|intention with ID .* (the body|DestinationName)): write status: (0|403|500) -> [45]00$/,
  },
  {
    why: 'Removing a key of gossip needs the key.',
    where: /^keyring DELETE .* Key: write status: 200 -> 500$/,
  },
  {
    why: 'An entry is refused if a part of it lacks what it needs to have an effect.',
    where:
      /^(\w+-defaults .*Paths\.0\.(ListenerPort|Path)|exported-services .*\.Peer|service-resolver .*\.SourceIP|ingress-gateway .*(\.Port|Services\.0\.TLS\.SDS\.CertResource)|file-system-certificate .* (Certificate|PrivateKey)|\w+-route .*(Parents|Services)\.0\.Name): write status: 200 -> 500$/,
  },
  {
    why: 'A path without `Match` is a prefix. Consul drops it, and the rule matches every request.',
    where: /^http-route .*Path\.Match: \S+\.Path\.Value: "\/" -> "\/a"$/,
  },
  {
    why: '`ForceWithoutCrossSigning` applies to one change, and is not shown.',
    where: /^authority .*\.ForceWithoutCrossSigning: true -> false$/,
  },
]
