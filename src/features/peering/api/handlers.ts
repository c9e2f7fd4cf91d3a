export { createToken, establish } from './connect.ts'
export { deletePeering, setLists } from './edit.ts'
export { listImported, listPeerings, readPeering } from './list.ts'
