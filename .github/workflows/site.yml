name: Site

# Publishes the manual. First choose "GitHub Actions" as the source of Pages in the repository's settings.
on: workflow_dispatch

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version-file: package.json
      - id: pages
        uses: actions/configure-pages@v5
      - run: npm run docs:build
        env:
          SITE_BASE: ${{ steps.pages.outputs.base_path }}/
          SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
      - uses: actions/upload-pages-artifact@v3
        with:
          path: site/dist

  # Only this job may write, and it runs no code from npm.
  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment: github-pages
    permissions:
      pages: write
      id-token: write
    steps:
      - uses: actions/deploy-pages@v4
