/** Envoy's variables, such as `%START_TIME%`. Envoy rejects a whole listener or route if it cannot parse one. */

const words = (text: string): string[] => text.trim().split(/\s+/)
const prefixed = (prefixes: string, endings: string): string[] =>
  words(prefixes).flatMap((prefix) => words(endings).map((ending) => `${prefix}_${ending}`))

const ends = 'DOWNSTREAM_LOCAL DOWNSTREAM_REMOTE DOWNSTREAM_DIRECT_LOCAL DOWNSTREAM_DIRECT_REMOTE'
const peers = 'DOWNSTREAM_PEER UPSTREAM_PEER'

const plain = [
  ...words(`
    ACCESS_LOG_TYPE BYTES_RECEIVED BYTES_RETRANSMITTED BYTES_SENT CONNECTION_ID CONNECTION_TERMINATION_DETAILS
    CUSTOM_FLAGS DOWNSTREAM_HANDSHAKE_DURATION DOWNSTREAM_TRANSPORT_FAILURE_REASON DURATION FILTER_CHAIN_NAME
    GRPC_STATUS GRPC_STATUS_NUMBER HOSTNAME LOCAL_REPLY_BODY PACKETS_RETRANSMITTED PROTOCOL REQUESTED_SERVER_NAME
    ROUNDTRIP_DURATION ROUTE_NAME STREAM_ID TLS_JA3_FINGERPRINT TLS_JA4_FINGERPRINT TRACE_ID UNIQUE_ID
    VIRTUAL_CLUSTER_NAME`),
  ...prefixed('REQUEST RESPONSE', 'DURATION TX_DURATION HEADERS_BYTES'),
  ...prefixed('RESPONSE', 'CODE CODE_DETAILS FLAGS FLAGS_LONG TRAILERS_BYTES'),
  ...prefixed(
    'UPSTREAM',
    `CLUSTER CLUSTER_RAW CONNECTION_ID CONNECTION_POOL_READY_DURATION HOST HOST_NAME HOST_NAME_WITHOUT_PORT PROTOCOL
    REQUEST_ATTEMPT_COUNT TRANSPORT_FAILURE_REASON`,
  ),
  ...prefixed(`${ends} UPSTREAM_LOCAL UPSTREAM_REMOTE`, 'ADDRESS ADDRESS_WITHOUT_PORT PORT'),
  ...prefixed(
    'DOWNSTREAM UPSTREAM',
    `HEADER_BYTES_RECEIVED HEADER_BYTES_SENT WIRE_BYTES_RECEIVED WIRE_BYTES_SENT TLS_CIPHER TLS_SESSION_ID
    TLS_VERSION`,
  ),
  ...prefixed(`${peers} DOWNSTREAM_LOCAL UPSTREAM_LOCAL`, 'URI_SAN DNS_SAN IP_SAN'),
  ...prefixed('DOWNSTREAM_PEER DOWNSTREAM_LOCAL', 'EMAIL_SAN OTHERNAME_SAN SUBJECT'),
  ...prefixed('DOWNSTREAM_PEER', 'SERIAL FINGERPRINT_1 FINGERPRINT_256'),
  ...prefixed('DOWNSTREAM_PEER_CHAIN', 'SERIALS FINGERPRINTS_1 FINGERPRINTS_256'),
  ...prefixed(peers, 'CERT ISSUER'),
  'UPSTREAM_PEER_SUBJECT',
]

const header = String.raw`:?[\w.-]+`
const key = String.raw`[\w./-]+`
const length = String.raw`(?::\d{1,9})?`
const timePoint = '(?:DS_[RT]X|US_[CRT]X)_(?:BEG|END)'

/** The names of variables, and a pattern for what may follow them. */
export const variableForms: readonly (readonly [readonly string[], string])[] = [
  [plain, ''],
  [words('REQ RESP TRAILER'), String.raw`\(${header}(?:\?${header})?\)${length}`],
  [
    [
      ...words('START_TIME START_TIME_LOCAL EMIT_TIME EMIT_TIME_LOCAL'),
      ...prefixed(peers, 'CERT_V_START CERT_V_END'),
    ],
    // `%n` is a line break.
    String.raw`(?:\((?![^()]*%[-_^#\dEO]*n)[ -'*-~]*\))?`,
  ],
  [prefixed('DYNAMIC CLUSTER UPSTREAM', 'METADATA'), String.raw`\(${key}(?::${key})*\)`],
  [
    words('FILTER_STATE UPSTREAM_FILTER_STATE'),
    String.raw`\(${key}(?::PLAIN|:TYPED|:FIELD:${key})?\)${length}`,
  ],
  [words('ENVIRONMENT QUERY_PARAM'), String.raw`\(${key}\)${length}`],
  [['PATH'], String.raw`(?:\([WN]Q(?::(?:ORIG|PATH|ORIG_OR_PATH))?\))?${length}`],
  [['GRPC_STATUS'], String.raw`\((?:CAMEL_STRING|SNAKE_STRING|NUMBER)\)`],
  [['COMMON_DURATION'], String.raw`\(${timePoint}:${timePoint}(?::[mun]s)?\)`],
]

const variables = variableForms.map(([names, rest]) => `%(?:${names.join('|')})${rest}%`)
const percent = new RegExp(['%%', ...variables, '%'].join('|'), 'g')

/** Preserves the variables that every supported Envoy knows. Any other `%` is escaped. */
export function escapePercent(text: string): string {
  return text.replace(percent, (found) => (found === '%' ? '%%' : found))
}
