/** The tests that `.ci/run` may skip. Any other skipped test fails it. */

export interface AllowedSkip {
  readonly file: string
  /** The beginning of the test's full name. Without it, all tests of the file. */
  readonly test?: string
  /** Why CI cannot run it, and how to run it elsewhere. */
  readonly reason: string
}

const needsConsul = (release: string): string =>
  `needs Consul ${release}, and Debian has only 1.8.7; name a newer one with CONSUL=FILE`
const slowToBuild = 'its peer takes minutes to download and compile; set GRPC_LANGUAGES=node,python,go,java'

export const allowedSkips: readonly AllowedSkip[] = [
  {
    file: 'test/e2e/oidc.test.ts',
    test: "Consul's Go client",
    reason: 'needs Go 1.27, and a minute to download and compile the client; set GO_CLIENT=1',
  },
  {
    file: 'test/interop/examples.test.ts',
    test: 'dotnet:',
    reason: 'needs the .NET SDK and packages from NuGet, which CI cannot reach',
  },
  { file: 'test/e2e/sdk-workers.test.ts', test: 'under PM2', reason: 'needs PM2 from npm; set PM2=FILE' },
  { file: 'test/interop/kestrel.test.ts', reason: 'needs the .NET 10 SDK, which is large; set DOTNET=FILE' },
  { file: 'test/interop/mesh/built-in-proxy.test.ts', reason: needsConsul('1.18 or newer') },
  { file: 'test/interop/mesh/extensions.test.ts', reason: needsConsul('1.22') },
  { file: 'test/interop/mesh/grpc.test.ts', test: 'the library for go ', reason: slowToBuild },
  { file: 'test/interop/mesh/grpc.test.ts', test: 'the library for java ', reason: slowToBuild },
  {
    file: 'test/interop/mesh/moving.test.ts',
    test: 'the running proxies renew their leaves',
    reason: needsConsul('1.20 or newer'),
  },
  { file: 'test/interop/peering.test.ts', reason: needsConsul('1.22') },
  { file: 'test/interop/peering-rows.test.ts', reason: needsConsul('1.22') },
  { file: 'test/interop/mesh/routing.test.ts', reason: needsConsul('1.22') },
]
