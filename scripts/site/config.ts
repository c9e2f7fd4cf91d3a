/** The settings of VitePress. Its types are installed only with the site, so the few that we use are declared here. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { anchorOf } from '../anchor.ts'
import { root, siteLink, sitePath } from './pages.ts'
import { search } from './search.ts'
import { sidebar } from './sidebar.ts'

interface Token {
  type: string
  tag: string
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

/** A link to a file that the site lacks becomes text, with the path as its tooltip. */
function rewriteLinks({ tokens, env }: Parsed): void {
  const page = env.relativePath.replace(/index\.md$/, 'README.md')
  let isText = false
  for (const token of tokens.flatMap(({ children }) => children ?? [])) {
    if (token.type === 'link_close' && isText) token.tag = 'span'
    if (token.type !== 'link_open') continue
    const href = token.attrGet('href') ?? ''
    const link = siteLink(page, href, process.env['SOURCE_URL'])
    isText = link === undefined
    token.attrs = [link === undefined ? ['title', href] : ['href', link]]
    if (isText) token.tag = 'span'
  }
}

function configureMarkdown({ core, renderer }: Markdown): void {
  core.ruler.after('inline', 'site-links', rewriteLinks)
  const render = renderer.render.bind(renderer)
  // Vue would evaluate the manual's Go templates.
  renderer.render = (...args) => render(...args).replaceAll('{{', '&#123;&#123;')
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
  base: process.env['SITE_BASE'] ?? '/',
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
