import { Client } from '@microsoft/microsoft-graph-client'

const graph = Client.init({ authProvider: (done) => done(null, 'test') })
const sentItems = () => graph.api('/me/mailFolders/sentitems/messages').select('id').top(1)

export async function send(run) {
  const message = {
    subject: `Receipt ${run}`,
    body: { contentType: 'Text', content: 'Thank you.' },
    toRecipients: [{ emailAddress: { address: 'b@example.com' } }],
  }
  await graph.api('/me/sendMail').post({ message })
}

export async function filter_then_send(run) {
  const found = await sentItems().filter(`subject eq 'Receipt ${run}'`).get()
  if (!found.value.length) await send(run)
}

export async function search_then_send(run) {
  const found = await sentItems().search(`"subject:${run} AND to:b@example.com"`).get()
  if (!found.value.length) await send(run)
}

export async function reply(run) {
  const draft = await graph.api(`/me/messages/question-${run}/createReply`).post({ comment: `Order ${run} is on its way.` })
  await graph.api(`/me/messages/${draft.id}/send`).post({})
}
