/** How to build and start the programs in `examples/services`, which are the same in every language. */

export type Command = readonly [program: string, ...args: string[]]

export interface Language {
  /** The tools that it needs, and where to get them. */
  readonly tools: readonly Tool[]
  /** Commands to run once, in the folder of the language. */
  readonly build: readonly Command[]
  /** The service that registers itself. */
  readonly prices: Command
  /** The program that calls it. */
  readonly shop: Command
}

export interface Tool {
  /** Prints the version. */
  readonly command: Command
  /** Finds the major version in the output, or the minor one if that is what counts. */
  readonly version: RegExp
  readonly atLeast: number
  readonly install: string
}

const java = ['java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xmx128m', '-jar'] as const

export const languages: Readonly<Record<string, Language>> = {
  typescript: {
    tools: [],
    build: [
      ['npm', 'run', '--silent', '--prefix=../../..', 'build-sdk'],
      // npm would keep the copy of an older SDK.
      ['rm', '-rf', 'node_modules/@proconsul'],
      ['npm', 'install', '--no-audit', '--no-fund', '--loglevel=error'],
    ],
    prices: [process.execPath, 'prices.ts'],
    shop: [process.execPath, 'shop.ts'],
  },
  dotnet: {
    tools: [
      {
        command: ['dotnet', '--version'],
        version: /^(\d+)/,
        atLeast: 10,
        install: 'the .NET SDK 10 or newer from https://dotnet.microsoft.com/download',
      },
    ],
    build: [
      ['dotnet', 'build', '--nologo', '--verbosity=quiet', 'prices'],
      ['dotnet', 'build', '--nologo', '--verbosity=quiet', 'shop'],
    ],
    prices: ['dotnet', 'prices/bin/Debug/net10.0/prices.dll'],
    shop: ['dotnet', 'shop/bin/Debug/net10.0/shop.dll'],
  },
  java: {
    tools: [
      {
        command: ['javac', '-version'],
        version: /javac (\d+)/,
        atLeast: 25,
        install: 'a JDK 25 or newer from https://adoptium.net',
      },
      {
        command: ['mvn', '--version'],
        version: /Apache Maven (\d+)/,
        atLeast: 3,
        install: 'Maven from https://maven.apache.org/download.cgi',
      },
    ],
    build: [['mvn', '--quiet', '--batch-mode', 'package']],
    prices: [...java, 'prices/target/prices-1.jar'],
    shop: [...java, 'shop/target/shop-1.jar'],
  },
  go: {
    tools: [
      {
        command: ['go', 'version'],
        version: /go1\.(\d+)/,
        atLeast: 27,
        install: 'Go 1.27 or newer from https://go.dev/dl',
      },
    ],
    build: [['go', 'build', '-o', 'bin/', './...']],
    prices: ['bin/prices'],
    shop: ['bin/shop'],
  },
  python: {
    tools: [
      {
        // Debian has the module in a package of its own.
        command: ['python3', '-c', 'import ensurepip, sys; print(sys.version)'],
        version: /^3\.(\d+)/,
        atLeast: 15,
        install: 'Python 3.15 or newer, with its module venv, from https://www.python.org/downloads',
      },
    ],
    build: [
      ['python3', '-m', 'venv', '.venv'],
      ['.venv/bin/pip', 'install', '--quiet', '--disable-pip-version-check', '-r', 'requirements.txt'],
    ],
    prices: ['.venv/bin/python', 'prices.py'],
    shop: ['.venv/bin/python', 'shop.py'],
  },
}
