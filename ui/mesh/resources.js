/** Loads the texts and styles of the mesh, before the module that imports this one runs. */
import { addTexts, language } from '../parts/language.js'

const styles = Object.assign(document.createElement('link'), { rel: 'stylesheet', href: '/ui/mesh/mesh.css' })
const styled = new Promise((resolve) => {
  // Without styles, the views are still readable.
  for (const type of ['load', 'error']) styles.addEventListener(type, resolve)
})
document.head.append(styles)
addTexts((await (language === 'zh' ? import('../texts/mesh/zh.js') : import('../texts/mesh/en.js'))).texts)
await styled
