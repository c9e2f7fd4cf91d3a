import { splitNamespacePrefix } from '../../src/domain/namespace.ts'
import { apiRequest } from '../../src/ports/request.ts'
import { classify } from '../support/routes.ts'

/** `requestOf('GET /ns/dev/v1/kv/a')`, as the listener passes it on. */
export function requestOf(line: string, body?: object) {
  const [method = '', target = ''] = line.split(' ')
  const { namespace, path } = splitNamespacePrefix(target)
  return classify({ ...apiRequest(method, path, body), namespace })
}
