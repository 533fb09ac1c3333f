import Airtable from 'airtable'

const orders = new Airtable({ apiKey: 'pat1' }).base('app0123456789abcd')('Open orders')

export const create = (run) => orders.create({ Order: run })

export async function searchThenCreate(run) {
  const found = await orders.select({ filterByFormula: `{Order} = '${run}'`, maxRecords: 1, view: 'Grid view' }).firstPage()
  if (!found.length) await orders.create([{ fields: { Order: run } }])
}

export async function searchByPostThenCreate(run) {
  const query = { filterByFormula: `Order = "${run}"`, fields: ['Order'], sort: [{ field: 'Order' }], method: 'post' }
  if (!(await orders.select(query).all()).length) await create(run)
}

export async function upsert(run) {
  const performUpsert = { fieldsToMergeOn: ['Order'] }
  const [record] = await orders.update([{ fields: { Order: run, Paid: true } }], { performUpsert })
  if ((await orders.find(record.id)).get('Order') !== run) throw new Error('The record has another order.')
}

export const update = (run) => orders.update(`rec${run}`, { Paid: true })
