/** TLS settings. Certificates and roots are separate secrets, so rotating them changes no listener or cluster. */
import { trustedPem, type Leaf, type Roots } from '../ca/records.ts'
import type { MeshEntry, MeshTls } from '../entries/kinds/mesh.ts'
import { staysBelow13 } from '../entries/validation/tls.ts'
import type { EnvoyJson, Resource } from './resource.ts'
import { ads, extension, resource } from './json.ts'
import { memoized } from './memo.ts'

export const rootsName = 'roots'
const leafName = (service: string): string => `leaf:${service}`
export const secretReference = (name: string): EnvoyJson => ({ name, sds_config: ads })
export const leafReference = (service: string): EnvoyJson => secretReference(leafName(service))

export const leafSecret: (leaf: Leaf, service: string) => Resource = memoized((leaf: Leaf, service: string) =>
  resource('secret', leafName(service), {
    tls_certificate: {
      certificate_chain: { inline_string: leaf.certPem },
      private_key: { inline_string: leaf.privateKeyPem },
    },
  }),
)

/** The secret's variant appends a line after the certificates, which PEM parsers skip. */
export function trustSecret(name: string, roots: Roots, fields: EnvoyJson = {}): Resource {
  const secret = (end: string): Resource =>
    resource('secret', name, {
      validation_context: { trusted_ca: { inline_string: trustedPem(roots) + end }, ...fields },
    })
  return { ...secret(''), variant: (mark) => secret(`\nupdate ${mark}\n`).json }
}

export const rootsSecret: (roots: Roots) => Resource = memoized((roots: Roots) =>
  trustSecret(rootsName, roots),
)

/** Accepts a peer whose URI matches one of `matchers`. Envoy would read an empty list as "any peer". */
export function peerUris(matchers: readonly EnvoyJson[]): EnvoyJson {
  const some = matchers.length > 0 ? matchers : [{ exact: 'spiffe://nobody.invalid' }]
  return { match_typed_subject_alt_names: some.map((matcher) => ({ san_type: 'URI', matcher })) }
}

export function serverTls(context: EnvoyJson, isMutual: boolean): EnvoyJson {
  return extension('tls', 'transport_sockets.tls.v3.DownstreamTlsContext', {
    common_tls_context: context,
    require_client_certificate: isMutual,
  })
}

export function clientTls(context: EnvoyJson, sni: string): EnvoyJson {
  return extension('tls', 'transport_sockets.tls.v3.UpstreamTlsContext', {
    common_tls_context: context,
    // TLS does not allow longer server names.
    sni: Buffer.byteLength(sni) > 255 ? undefined : sni,
  })
}

/** Calls as `service`, and accepts only a peer with one of the `identities`. */
export function meshClientTls(
  service: string,
  mesh: MeshEntry | undefined,
  { sni, identities }: { readonly sni: string; readonly identities: readonly string[] },
): EnvoyJson {
  const context = {
    // As a client, Envoy offers TLS 1.3 only if explicitly configured to.
    tls_params: tlsParameters(mesh?.tls?.outgoing, staysBelow13(mesh?.tls) ? undefined : 'TLSv1_3'),
    tls_certificate_sds_secret_configs: [leafReference(service)],
    combined_validation_context: {
      default_validation_context: peerUris(identities.map((exact) => ({ exact }))),
      validation_context_sds_secret_config: secretReference(rootsName),
    },
  }
  return clientTls(context, sni)
}

export function tlsParameters(given: MeshTls | undefined, defaultMaximum?: string): EnvoyJson {
  const version = (name = ''): string | undefined => (name === '' || name === 'TLS_AUTO' ? undefined : name)
  return {
    tls_minimum_protocol_version: version(given?.tlsMinVersion),
    tls_maximum_protocol_version: version(given?.tlsMaxVersion) ?? defaultMaximum,
    cipher_suites: given?.cipherSuites.map(opensslName),
    ecdh_curves: given?.ecdhCurves,
  }
}

/** Converts an entry's IANA name, such as `TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA`, to OpenSSL's `ECDHE-RSA-AES128-SHA`. */
function opensslName(suite: string): string {
  return suite
    .replace(/^TLS_(?:RSA_WITH_)?|_WITH|_CBC|(?<=POLY1305)_SHA256/g, '')
    .replace('AES_', 'AES')
    .replaceAll('_', '-')
}

export function alpnProtocols(protocol: string): readonly string[] {
  if (protocol === 'http2' || protocol === 'grpc') return ['h2', 'http/1.1']
  return protocol === 'http' ? ['http/1.1'] : []
}
