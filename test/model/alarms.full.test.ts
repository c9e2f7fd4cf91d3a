import { testSeeds } from './seeds.ts'

testSeeds('alarms', true, 8)
