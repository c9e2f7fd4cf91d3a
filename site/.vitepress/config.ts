export { config as default } from '../../scripts/site/config.ts'
