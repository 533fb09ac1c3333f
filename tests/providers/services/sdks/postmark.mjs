import { ServerClient } from 'postmark'

const postmark = new ServerClient('test')
const From = 'shop@example.com'

export async function search_then_send(run) {
  const found = await postmark.getOutboundMessages({ recipient: 'b@example.com', fromEmail: From, metadata_order: run })
  if (found.TotalCount) return
  const email = { From, To: 'Bob <b@example.com>', Subject: 'Receipt', TextBody: `Order ${run}` }
  await postmark.sendEmail({ ...email, Metadata: { order: run } })
}

export async function send_batch_with_templates(run) {
  const emails = ['b@example.com', 'c@example.com'].map((To) => ({ From, To, TemplateAlias: 'receipt', TemplateModel: { run } }))
  const sent = await postmark.sendEmailBatchWithTemplates(emails)
  if (sent.filter((one) => one.MessageID).length !== 2) throw new Error(JSON.stringify(sent))
}
