/** Loads the texts and styles of the mesh and the graph, before the module that imports this one runs. */
import { addTexts, language } from '../parts/language.js'

const styled = ['/ui/mesh/mesh.css', '/ui/graph/graph.css'].map(
  (href) =>
    new Promise((resolve) => {
      const styles = Object.assign(document.createElement('link'), { rel: 'stylesheet', href })
      // Without styles, the views are still readable.
      for (const type of ['load', 'error']) styles.addEventListener(type, resolve)
      document.head.append(styles)
    }),
)
addTexts((await (language === 'zh' ? import('../texts/mesh/zh.js') : import('../texts/mesh/en.js'))).texts)
await Promise.all(styled)
