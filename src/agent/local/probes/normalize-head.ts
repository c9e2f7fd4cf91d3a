/** Lets checks read responses with malformed headers, as Go's client does. */
import type { Duplex } from 'node:stream'

const headBytesMax = 1_048_576
const blankLine = /\n\r?\n/

/**
 * Rewrites the head of a response before Node.js parses it. Node.js rejects a whole response because of a repeated
 * header or a space in a header name, even in lenient mode. This is safe from request smuggling because the
 * connection ends with the response. Call before anything was read from the socket.
 */
export function normalizeHead(socket: Duplex): void {
  const pass = socket.push.bind(socket)
  let head = ''
  /** The end of `head`: the newest chunk, and the possible start of a blank line before it. */
  let end = ''
  const release = (answer: string): boolean => {
    socket.push = pass
    return answer === '' || pass(Buffer.from(answer, 'latin1'))
  }
  socket.push = (chunk: Buffer | null) => {
    if (chunk === null) {
      release(head)
      return pass(null)
    }
    const text = chunk.toString('latin1')
    head += text
    end = end.slice(-2) + text
    if (blankLine.test(end)) {
      head = withoutInterim(head)
      if (blankLine.test(head)) return release(normalized(head))
    }
    return head.length <= headBytesMax || release(head)
  }
}

/** Removes interim responses such as `100 Continue`. */
function withoutInterim(text: string): string {
  let rest = text
  for (let found = interim.exec(rest); found; found = interim.exec(rest)) rest = rest.slice(found[0].length)
  return rest
}

const interim = /^HTTP\/\d\.\d +1(?!01)\d\d\b.*?\n\r?\n/s
const statusLine = /^HTTP\/\d\.\d +(\d{3})(?: (.*))?$/

/** Keeps only what a check needs: the status, the redirect target and the length of the body. */
function normalized(answer: string): string {
  const end = answer.search(blankLine)
  const body = answer.slice(answer.indexOf('\n', end + 1) + 1)
  const [first = '', ...lines] = answer
    .slice(0, end)
    .replace(/\r?\n[ \t]+/g, ' ')
    .split(/\r?\n/)
  const [, code, reason = ''] = statusLine.exec(first.trimEnd()) ?? []
  // The parser handles everything else: text that is not a response, and protocol switches.
  if (code === undefined || code === '101') return answer
  const headers = new Map(lines.toReversed().map(splitHeader))
  const location = headers.get('location')
  const lengthBytes = headers.get('content-length') ?? ''
  const isChunked = /\bchunked$/i.test(headers.get('transfer-encoding') ?? '')
  return [
    `HTTP/1.1 ${code} ${printable(reason)}`,
    ...(location === undefined ? [] : [`Location: ${printable(location)}`]),
    ...(isChunked ? ['Transfer-Encoding: chunked'] : []),
    ...(!isChunked && /^\d+$/.test(lengthBytes) ? [`Content-Length: ${lengthBytes}`] : []),
    `\r\n${body}`,
  ].join('\r\n')
}

function splitHeader(line: string): [string, string] {
  const colon = line.indexOf(':')
  return [line.slice(0, colon).trim().toLowerCase(), line.slice(colon + 1).trim()]
}

function printable(text: string): string {
  return text.replace(/[^\t\x20-\x7e\x80-\xff]/g, '')
}
