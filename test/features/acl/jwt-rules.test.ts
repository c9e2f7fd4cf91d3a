import { expect, test } from 'vitest'
import { isIssuer } from '../../../src/features/acl/login/jwt-rules.ts'

test.each([
  ['https://sso.example', 'https://sso.example', false, true],
  ['accounts.google.com', 'https://accounts.google.com', true, true],
  ['accounts.google.com', 'https://accounts.google.com', false, false],
  ['accounts.google.com', 'https://sso.example', true, false],
  ['sso.example', 'https://sso.example', true, false],
  [undefined, 'https://accounts.google.com', true, false],
])('the claim %s names the issuer %s, with discovery %s: %s', (claim, expected, isDiscovered, result) => {
  expect(isIssuer(claim, expected, isDiscovered)).toBe(result)
})
