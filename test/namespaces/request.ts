import { splitNamespacePrefix } from '../../src/domain/namespace.ts'
import { apiRequest } from '../../src/ports/request.ts'
import { classify } from '../support/routes.ts'

/** `requestOf('GET /ns/dev/v1/kv/a')`, as the listener passes it on. */
export function requestOf(line: string, body?: object) {
  const [method = '', target = ''] = line.split(' ')
  const { named, path } = splitNamespacePrefix(target)
  return classify({ ...apiRequest(method, path, body), namedNamespace: named })
}

/** The same, as a server gets it from the link. */
export function selectedRequestOf(line: string) {
  const { namedNamespace: namespace = 'default', ...request } = requestOf(line)
  return { ...request, namespace }
}
