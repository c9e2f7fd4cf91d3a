/**
 * Servers clean such paths and redirect to another key. They contain a
 * leading slash, or empty, `.` or `..` segments.
 */
const untidy = /^\/|\/\/|(^|\/)\.\.?(\/|$)/

/** Encodes a key or prefix for the path after `/v1/kv/`. */
export function keyPath(key: string): string {
  const encoded = encodeURIComponent(key)
  return untidy.test(key) ? encoded.replaceAll('.', '%2E') : encoded.replaceAll('%2F', '/')
}
