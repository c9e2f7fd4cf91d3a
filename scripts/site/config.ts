/** The settings of VitePress. Its types are installed only with the site, so the few that we use are declared here. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { anchorOf } from '../anchor.ts'
import { laidOut } from './layout.ts'
import { root, siteLink, sitePath, sourcePath } from './pages.ts'
import { search } from './search.ts'
import { sidebar } from './sidebar.ts'
import { writeSource } from './sources.ts'

interface Token {
  type: string
  attrs: [string, string][] | null
  readonly children: Token[] | null
  attrGet(name: string): string | null
}

interface Parsed {
  readonly tokens: readonly Token[]
  readonly env: { readonly relativePath: string }
}

interface Markdown {
  readonly core: {
    readonly ruler: { after(rule: string, name: string, run: (parsed: Parsed) => void): void }
  }
  readonly renderer: { render(...args: unknown[]): string }
}

const base = process.env['SITE_BASE'] ?? '/'
const linkedSources = new Set<string>()

function rewriteLinks({ tokens, env }: Parsed): void {
  const page = env.relativePath.replace(/index\.md$/, 'README.md')
  for (const token of tokens.flatMap(({ children }) => children ?? [])) {
    if (token.type !== 'link_open') continue
    const href = token.attrGet('href') ?? ''
    const link = siteLink(page, href, process.env['SOURCE_URL'])
    if (typeof link === 'string') token.attrs = [['href', link]]
    else {
      linkedSources.add(link.source)
      // With a target, the browser follows the link instead of VitePress, which does not know that page.
      token.attrs = Object.entries({ href: base + sourcePath(link.source), target: '_self' })
    }
  }
}

function configureMarkdown({ core, renderer }: Markdown): void {
  core.ruler.after('inline', 'site-links', rewriteLinks)
  const render = renderer.render.bind(renderer)
  // Vue would evaluate the manual's Go templates.
  renderer.render = (...args) => laidOut(render(...args)).replaceAll('{{', '&#123;&#123;')
}

/** Each page imports Vue, but lies outside of the folder that has it. The code that renders the HTML runs inside. */
const vueFromSite = {
  name: 'vue-from-site',
  enforce: 'pre',
  resolveId(id: string, _importer: string, { ssr }: { readonly ssr: boolean }): object | undefined {
    if (id !== 'vue' && id !== 'vue/server-renderer') return undefined
    return ssr
      ? { id, external: true }
      : { id: join(root, 'site/node_modules/vue/dist/vue.runtime.esm-bundler.js') }
  },
}

export const config = {
  title: 'Proconsul',
  description: 'A clustered service registry with health checks, DNS, a key-value store and a service mesh',
  base,
  srcDir: '..',
  srcExclude: [
    ...readdirSync(root)
      .filter((name) => !/^(?:docs|sdk)$|\.md$/.test(name))
      .map((name) => `${name}/**`),
    'sdk/**/DESIGN.md',
  ],
  outDir: 'dist',
  cacheDir: 'node_modules/.cache',
  rewrites: sitePath,
  // `rewriteLinks` checks them, with their anchors.
  ignoreDeadLinks: true,
  metaChunk: true,
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  markdown: { attrs: { disable: true }, anchor: { slugify: anchorOf }, config: configureMarkdown },
  buildEnd({ outDir }: { readonly outDir: string }): void {
    for (const path of linkedSources) writeSource(path, outDir, base)
  },
  vite: {
    plugins: [vueFromSite],
    build: { chunkSizeWarningLimit: 4_096 },
  },
  themeConfig: {
    nav: [
      { text: 'Manual', link: '/docs/' },
      { text: 'Changelog', link: '/CHANGELOG.md' },
      { text: '中文', link: '/README.zh-CN.md' },
    ],
    sidebar,
    outline: [2, 3],
    search,
  },
}
