import { session } from '../records/session.ts'

export const sessionJson = session.toJson
