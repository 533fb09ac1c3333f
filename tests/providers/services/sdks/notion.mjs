import { Client, collectPaginatedAPI, isFullPage } from '@notionhq/client'

const notion = new Client({ auth: 'ntn_1', logLevel: 'error' })
const database_id = '0123456789ab4def8123456789abcdef'
const text = (content) => [{ text: { content } }]
const properties = (run) => ({ Name: { title: text(`Order ${run}`) }, Key: { rich_text: text(run) } })

export const create = (run) => notion.pages.create({ parent: { database_id }, properties: properties(run) })

async function find(run) {
  const [{ id }] = (await notion.databases.retrieve({ database_id })).data_sources
  const filter = { property: 'Key', rich_text: { equals: run } }
  const pages = await collectPaginatedAPI(notion.dataSources.query, { data_source_id: id, filter })
  return pages.find(isFullPage)
}

export async function queryThenCreate(run) {
  const page = (await find(run)) ?? (await create(run))
  await notion.pages.update({ page_id: page.id, properties: { Paid: { checkbox: true } } })
}

export async function searchThenCreate(run) {
  const { results } = await notion.search({ query: `Order ${run}`, filter: { property: 'object', value: 'page' } })
  if (!results.length) await create(run)
}

export async function listThenAppend(run) {
  const { results } = await notion.blocks.children.list({ block_id: database_id })
  if (results.some((block) => block.paragraph.rich_text[0].plain_text === run)) return
  await notion.blocks.children.append({ block_id: database_id, children: [{ paragraph: { rich_text: text(run) } }] })
}
