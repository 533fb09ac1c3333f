// Imports a workflow file through n8n's editor, publishes it, and prints its id. With a picture, it only draws the canvas there.
//
//   node editor.mjs N8N_URL FILE [PICTURE]

import { chromium } from 'playwright-core'

const [n8n, file, picture] = process.argv.slice(2)
const quiet = ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-sync']
const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: [...quiet, '--disable-component-update'] })
try {
  const page = await browser.newPage({ viewport: { width: 1800, height: 1100 } })
  const find = (name) => page.locator(`[data-test-id=${name}]`)
  page.setDefaultTimeout(90_000)
  await page.route((url) => url.origin !== n8n, (route) => route.abort())
  await page.goto(`${n8n}/signin`)
  await page.locator('input[name=emailOrLdapLoginId]').fill('owner@n8n.test')
  await page.locator('input[name=password]').fill('Lab-Passw0rd')
  await page.keyboard.press('Enter')
  await page.waitForURL((url) => !url.pathname.includes('signin'))
  await page.goto(`${n8n}/workflow/new`)
  await find('canvas-add-button').waitFor()
  const saved = page.waitForResponse((response) => response.url().endsWith('/rest/workflows') && response.ok())
  await find('workflow-import-input').setInputFiles(file)
  const { data } = await (await saved).json()
  if (picture) {
    await find('zoom-to-fit').click()
    await page.mouse.click(300, 100)
    await page.waitForTimeout(1500) // The canvas moves into view.
    const boxes = await page.locator('.vue-flow__node').evaluateAll((all) => all.map((node) => node.getBoundingClientRect()))
    const [x, y] = ['left', 'top'].map((side) => Math.min(...boxes.map((box) => box[side])) - 50)
    const [right, bottom] = ['right', 'bottom'].map((side) => Math.max(...boxes.map((box) => box[side])) + 60)
    await page.screenshot({ path: picture, clip: { x, y, width: right - x, height: bottom - y } })
  } else {
    await find('workflow-open-publish-modal-button').click()
    const published = page.waitForResponse((response) => response.url().endsWith('/activate'))
    await find('workflow-publish-button').click()
    const response = await published
    if (!response.ok()) throw new Error(await response.text())
  }
  console.log(data.id)
} finally {
  await browser.close()
}
