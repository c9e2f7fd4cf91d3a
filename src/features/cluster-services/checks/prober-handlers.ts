/** Runs on the leader: handles requests from the probing servers. */
import type { Call } from '../../../api/call.ts'
import { emptyReply, jsonReply } from '../../../api/replies.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { decodeBody } from '../../../records/decode.ts'
import type { Coordinator } from './coordinator.ts'
import { readPresence, readReport, secretHeader } from './messages.ts'

export async function notePresence(coordinator: Coordinator, { request }: Call): Promise<ApiReply> {
  coordinator.requireSecret(request.headers[secretHeader])
  return jsonReply(await coordinator.notePresence(decodeBody(request.body, readPresence)))
}

export async function acceptResults(coordinator: Coordinator, { request }: Call): Promise<ApiReply> {
  coordinator.requireSecret(request.headers[secretHeader])
  await coordinator.accept(decodeBody(request.body, readReport))
  return emptyReply
}
