// Each function makes one write with an SDK's default settings. It gets the base URL of its scope.
import assert from 'node:assert/strict'
import { gmail } from '@googleapis/gmail'
import { auth, sheets } from '@googleapis/sheets'
import { WebClient } from '@slack/web-api'
import { Api } from 'node-telegram-bot-api'
import OpenAI from 'openai'

const credentials = new auth.OAuth2()
credentials.setCredentials({ access_token: 'fake' })
const google = (api, version) => api({ version, auth: credentials })
// Given to the whole client, this URL would lose its path.
const root = (url) => ({ rootUrl: `${url}/google/` })
const openai = (url) => new OpenAI({ apiKey: 'sk-fake', baseURL: `${url}/openai/v1` })
const row = { spreadsheetId: '1A', valueInputOption: 'RAW', requestBody: { values: [['17', 'a@example.com']] } }

export async function slack_post(url) {
  const slack = new WebClient('xoxb-123', { slackApiUrl: `${url}/slack/api/`, logLevel: 'error' })
  await slack.chat.postMessage({ channel: 'C1', text: 'Thank you.' })
}

export async function telegram_send(url) {
  await new Api('1:a', { apiRoot: `${url}/telegram` }).sendMessage({ chat_id: 1, text: 'Thank you.' })
}

export async function openai_chat(url) {
  const answer = await openai(url).chat.completions.create({ model: 'gpt-5', messages: [{ role: 'user', content: 'hello' }] })
  assert.equal(answer.choices[0].message.content, 'ok')
}

export async function openai_stream(url) {
  const answer = await openai(url).responses.stream({ model: 'gpt-5', input: 'hello' }).finalResponse()
  assert.equal(answer.output_text, 'ok')
}

export async function sheets_append(url) {
  const { data } = await google(sheets, 'v4').spreadsheets.values.append({ ...row, range: 'Sheet1' }, root(url))
  assert.equal(data.updates.updatedRows, 1)
}

export async function sheets_update(url) {
  const { data } = await google(sheets, 'v4').spreadsheets.values.update({ ...row, range: 'Sheet1!A2:B2' }, root(url))
  assert.equal(data.updatedRange, 'Sheet1!A2:B2')
}

export async function gmail_send(url) {
  const email = 'From: a@example.com\r\nTo: b@example.com\r\nSubject: Receipt 17\r\n\r\nThank you.'
  const raw = Buffer.from(email).toString('base64url')
  const { data } = await google(gmail, 'v1').users.messages.send({ userId: 'me', requestBody: { raw } }, root(url))
  assert.deepEqual(data.labelIds, ['SENT'])
}
