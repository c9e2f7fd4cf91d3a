export { Conversion, isConsulSnapshot } from './conversion.ts'
export type { Omission } from './omissions.ts'
export { inConsulFormat } from './to-consul.ts'
