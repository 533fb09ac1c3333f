// Grants credits with Sequelize, on MariaDB.
//
//   node shop.cjs serve PORT       makes the tables, and handles Stripe's events
//   node shop.cjs add-user NAME    prints the new user's id
//
// DATABASE and DATABASE_PORT name the database. With GUARDED=1, a payment counts once.
const http = require('node:http')
const { json } = require('node:stream/consumers')
const { DataTypes, Sequelize } = require('sequelize')

const { env } = process
const sequelize = new Sequelize(`mysql://root@127.0.0.1:${env.DATABASE_PORT}/${env.DATABASE}`, { logging: false })
const id = { type: DataTypes.UUID, defaultValue: DataTypes.UUIDV4, primaryKey: true }
const credits = { type: DataTypes.INTEGER, defaultValue: 0 }
const User = sequelize.define('User', { id: { ...id }, name: DataTypes.STRING, credits })
const Payment = sequelize.define('Payment', { id: { ...id }, session: { type: DataTypes.STRING, unique: true } })
User.hasMany(Payment)

async function grant(session, transaction) {
  const user = await User.findByPk(session.metadata.user, { transaction, lock: true })
  const [, isNew] = await Payment.findOrCreate({ where: { session: session.id, UserId: user.id }, transaction })
  if (isNew || !env.GUARDED) await user.increment({ credits: 60 }, { transaction })
}

async function handle(request, response) {
  try {
    const { type, data } = await json(request)
    if (type === 'checkout.session.completed') await sequelize.transaction((transaction) => grant(data.object, transaction))
  } catch (error) {
    console.error(error)
    response.statusCode = 500
  }
  response.end()
}

async function serve(port) {
  await sequelize.sync()
  http.createServer(handle).listen(Number(port), '127.0.0.1')
}

async function addUser(name) {
  console.log(JSON.stringify({ id: (await User.create({ name })).id }))
  await sequelize.close()
}

const [command, argument] = process.argv.slice(2)
const commands = { serve, 'add-user': addUser }
commands[command](argument)
