export * from '../records/decode.ts'
