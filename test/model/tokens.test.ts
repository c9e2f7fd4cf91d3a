import { testSeeds } from './seeds.ts'

testSeeds('tokens', true, 3)
