import { eventually } from '../../support/eventually.ts'
import { json, send } from './http.ts'

/** Unless it exists. A new cluster refuses that until it has a leader. */
export async function createNamespace(host: string, Name: string): Promise<void> {
  await eventually(`the namespace ${Name} exists`, async () => {
    const { status } = await send(host, `GET /v1/namespace/${Name}`)
    return status === 200 || json(host, 'PUT /v1/namespace', { body: { Name } })
  })
}
