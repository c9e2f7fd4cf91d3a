import type { Translation } from '../types.ts'
import type { texts as english } from './en.ts'

export const texts: Translation<typeof english> = {}
